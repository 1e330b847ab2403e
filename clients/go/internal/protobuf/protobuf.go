// Package protobuf reads and writes the fields of the generated messages.
package protobuf

import (
	"encoding/binary"
	"encoding/json"
	"slices"
)

// The wire types, which are the low three bits of a tag.
const (
	Varint    = 0
	fixed64   = 1
	Delimited = 2
	fixed32   = 5
)

const maxFieldID = 1<<29 - 1

// Enum is the name of an enum value, or "" for a value that has only a number.
type Enum string

// UnmarshalJSON also accepts a number, which a node writes for a value that it does not know.
func (e *Enum) UnmarshalJSON(data []byte) error {
	var value any
	err := json.Unmarshal(data, &value)
	name, _ := value.(string)
	*e = Enum(name)
	return err
}

// Writer appends fields to Data. It omits scalars that have their default value.
type Writer struct{ Data []byte }

func (w *Writer) varint(value uint64) { w.Data = binary.AppendUvarint(w.Data, value) }

func (w *Writer) Int64(id uint64, value int64) {
	if value != 0 {
		w.varint(id<<3 | Varint)
		w.varint(uint64(value))
	}
}

func (w *Writer) Uint32(id uint64, value uint32) { w.Int64(id, int64(value)) }

func (w *Writer) Bool(id uint64, value bool) {
	if value {
		w.Int64(id, 1)
	}
}

func (w *Writer) Enum(id uint64, value Enum, names []Enum) {
	w.Int64(id, int64(max(slices.Index(names, value), 0)))
}

func (w *Writer) String(id uint64, value string) {
	if value != "" {
		w.varint(id<<3 | Delimited)
		w.varint(uint64(len(value)))
		w.Data = append(w.Data, value...)
	}
}

func (w *Writer) Map(id uint64, entries map[string]string) {
	for key, value := range entries {
		w.Message(id, func(w *Writer) {
			w.String(1, key)
			w.String(2, value)
		})
	}
}

func (w *Writer) Message(id uint64, encode func(*Writer)) {
	w.varint(id<<3 | Delimited)
	start := len(w.Data)
	encode(w)
	var size [binary.MaxVarintLen64]byte
	w.Data = slices.Insert(w.Data, start, binary.AppendUvarint(size[:0], uint64(len(w.Data)-start))...)
}

// Reader reads the fields in Data. Its results do not refer to Data.
type Reader struct {
	Data []byte
	// Malformed reports that the values read so far must be discarded.
	Malformed bool
	at        int
}

// Before reports whether the message that ends at this offset has another field.
func (r *Reader) Before(end int) bool {
	r.Malformed = r.Malformed || r.at > end
	return r.at < end && !r.Malformed
}

func (r *Reader) varint() uint64 {
	value, size := binary.Uvarint(r.Data[r.at:])
	if size <= 0 {
		r.Malformed = true
		return 0
	}
	r.at += size
	return value
}

func (r *Reader) offsetAfter(size uint64) int {
	if size > uint64(len(r.Data)-r.at) {
		r.Malformed = true
		return r.at
	}
	return r.at + int(size)
}

// End reads the length of a delimited field, and returns the offset at which the field ends.
func (r *Reader) End() int { return r.offsetAfter(r.varint()) }

func (r *Reader) Tag() uint64    { return r.varint() }
func (r *Reader) Int64() int64   { return int64(r.varint()) }
func (r *Reader) Uint32() uint32 { return uint32(r.varint()) }
func (r *Reader) Bool() bool     { return r.varint() != 0 }

func (r *Reader) Enum(names []Enum) Enum {
	if number := r.Uint32(); number < uint32(len(names)) {
		return names[number]
	}
	return ""
}

func (r *Reader) String() string {
	end := r.End()
	value := string(r.Data[r.at:end])
	r.at = end
	return value
}

func (r *Reader) MapEntry(into *map[string]string) {
	var key, value string
	for end := r.End(); r.Before(end); {
		switch tag := r.Tag(); tag {
		case 1<<3 | Delimited:
			key = r.String()
		case 2<<3 | Delimited:
			value = r.String()
		default:
			r.Skip(tag)
		}
	}
	if *into == nil {
		*into = map[string]string{}
	}
	(*into)[key] = value
}

// Skip passes over the value of an unknown field.
func (r *Reader) Skip(tag uint64) {
	if id := tag >> 3; id == 0 || id > maxFieldID {
		r.Malformed = true
	}
	switch tag & 7 {
	case Varint:
		r.varint()
	case fixed64:
		r.at = r.offsetAfter(8)
	case Delimited:
		r.at = r.End()
	case fixed32:
		r.at = r.offsetAfter(4)
	default:
		r.Malformed = true
	}
}
