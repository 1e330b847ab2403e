package fencepost

import (
	"encoding/json"
	"strings"
	"time"
)

// This file has the messages of proto/fencepost/v1/lease.proto in their JSON form, with the fields that the client uses.

type header struct {
	Cluster     string `json:"cluster"`
	Incarnation string `json:"incarnation"`
	Revision    int64  `json:"revision,string"`
	NodeID      string `json:"nodeId"`
	LeaderID    string `json:"leaderId"`
}

type response interface{ responseHeader() header }

type withHeader struct {
	Header header `json:"header"`
}

func (r withHeader) responseHeader() header { return r.Header }

// enum is the name of an enum value. A node writes a value that it does not know as a number, which becomes "".
type enum string

func (e *enum) UnmarshalJSON(data []byte) error {
	var value any
	err := json.Unmarshal(data, &value)
	name, _ := value.(string)
	*e = enum(name)
	return err
}

// reason turns END_REASON_FORCE_RELEASED into force_released.
func (e enum) reason() string {
	if _, name, found := strings.Cut(string(e), "_REASON_"); found {
		return strings.ToLower(name)
	}
	return "unspecified"
}

type millis uint32

// toMillis rounds up, so that a short time does not become 0, which has its own meaning.
func toMillis(d time.Duration) millis { return millis((d + time.Millisecond - 1) / time.Millisecond) }

func (m millis) duration() time.Duration { return time.Duration(m) * time.Millisecond }

type leaseRef struct {
	Domain string `json:"domain"`
	Token  int64  `json:"token,string"`
}

type wireLease struct {
	leaseRef
	Holder    string            `json:"holder"`
	Metadata  map[string]string `json:"metadata"`
	TTL       millis            `json:"ttlMs"`
	GrantedAt int64             `json:"grantedAtUnixMs,string"`
	MinHold   millis            `json:"minHoldMs"`
}

// info returns nil for an unset lease.
func (l *wireLease) info(from header) *LeaseInfo {
	if l == nil {
		return nil
	}
	return &LeaseInfo{
		Domain:      l.Domain,
		Token:       l.Token,
		Issuer:      "fencepost:" + from.Cluster,
		Incarnation: from.Incarnation,
		Holder:      l.Holder,
		Metadata:    l.Metadata,
		TTL:         l.TTL.duration(),
		GrantedAt:   time.UnixMilli(l.GrantedAt),
	}
}

type ended struct {
	Lease  leaseRef `json:"lease"`
	Reason enum     `json:"reason"`
	By     string   `json:"by"`
	Note   string   `json:"note"`
}

func (e *ended) loss(of leaseRef) *LostError {
	return &LostError{Domain: of.Domain, Token: of.Token, Reason: e.Reason.reason(), By: e.By, Note: e.Note}
}

type acquireRequest struct {
	Domain       string            `json:"domain"`
	RequestID    string            `json:"requestId"`
	Holder       string            `json:"holder"`
	TTL          millis            `json:"ttlMs,omitempty"`
	Wait         millis            `json:"waitMs,omitempty"`
	Metadata     map[string]string `json:"metadata,omitempty"`
	CoolDown     millis            `json:"coolDownMs,omitempty"`
	Slots        int               `json:"slots,omitempty"`
	SeenRevision int64             `json:"seenRevision,string"`
	MinHold      millis            `json:"minHoldMs,omitempty"`
}

type acquireResponse struct {
	withHeader
	RequestID string     `json:"requestId"`
	Granted   *wireLease `json:"granted"`
	Queued    *struct {
		Current *wireLease `json:"current"`
	} `json:"queued"`
	NotGranted *struct {
		Reason       enum       `json:"reason"`
		Current      *wireLease `json:"current"`
		CoolDownLeft millis     `json:"coolDownLeftMs"`
	} `json:"notGranted"`
	Ended *ended `json:"ended"`
}

type withdrawRequest struct {
	Domain    string `json:"domain"`
	RequestID string `json:"requestId"`
}

type renewRequest struct {
	Leases []leaseRef `json:"leases"`
}

type renewResponse struct {
	withHeader
	Results []struct {
		Live  *struct{} `json:"live"`
		Ended *ended    `json:"ended"`
	} `json:"results"`
}

// leaseRequest is the request of Release and of Verify.
type leaseRequest struct {
	Lease leaseRef `json:"lease"`
}

type releaseResponse struct {
	withHeader
	Ended *ended `json:"ended"`
}

type verifyResponse struct {
	withHeader
	Current *struct{} `json:"current"`
}

type getRequest struct {
	Domain    string `json:"domain"`
	Freshness string `json:"freshness,omitempty"`
}

type getResponse struct {
	withHeader
	Domain struct {
		Lease       *wireLease `json:"lease"`
		Left        millis     `json:"leftMs"`
		QueueLength int        `json:"queueLength"`
		Waiters     []struct {
			Holder   string            `json:"holder"`
			Metadata map[string]string `json:"metadata"`
			QueuedAt int64             `json:"queuedAtUnixMs,string"`
		} `json:"waiters"`
		CoolDownLeft millis `json:"coolDownLeftMs"`
	} `json:"domain"`
}

type watchRequest struct {
	Prefix        string `json:"prefix"`
	StartRevision int64  `json:"startRevision,string"`
}

type watchResponse struct {
	withHeader
	Events struct {
		Events []struct {
			Revision int64      `json:"revision,string"`
			Granted  *wireLease `json:"granted"`
			Ended    *ended     `json:"ended"`
		} `json:"events"`
	} `json:"events"`
	Compacted *struct{} `json:"compacted"`
}

// wireError is an error of the Connect protocol.
type wireError struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// endOfStream is the last message of a Connect stream.
type endOfStream struct {
	Error    wireError           `json:"error"`
	Metadata map[string][]string `json:"metadata"`
}
