// Code generated from the .proto files by `npm run generate`. DO NOT EDIT.

// Package generated has the messages of proto/fencepost/v1/lease.proto, which documents them.
package generated

import "fencepost.invalid/fencepost/internal/protobuf"

var namesOfLifelineState = []protobuf.Enum{
	"LIFELINE_STATE_UNSPECIFIED",
	"LIFELINE_STATE_OPEN",
	"LIFELINE_STATE_MISSING",
	"LIFELINE_STATE_PARDONED",
	"LIFELINE_STATE_UNWITNESSED",
	"LIFELINE_STATE_EXPIRING",
}

var namesOfNotGrantedReason = []protobuf.Enum{
	"NOT_GRANTED_REASON_UNSPECIFIED",
	"NOT_GRANTED_REASON_HELD",
	"NOT_GRANTED_REASON_WAIT_OVER",
	"NOT_GRANTED_REASON_QUEUE_FULL",
	"NOT_GRANTED_REASON_COOL_DOWN",
	"NOT_GRANTED_REASON_SLOTS_DIFFER",
	"NOT_GRANTED_REASON_RECOVERING",
}

var namesOfEndReason = []protobuf.Enum{
	"END_REASON_UNSPECIFIED",
	"END_REASON_EXPIRED",
	"END_REASON_RELEASED",
	"END_REASON_WITHDRAWN",
	"END_REASON_FORCE_RELEASED",
	"END_REASON_EARLIER_HISTORY",
	"END_REASON_NEVER_GRANTED",
	"END_REASON_LEFT_QUEUE",
}

var namesOfWorkOutcome = []protobuf.Enum{
	"WORK_OUTCOME_UNSPECIFIED",
	"WORK_OUTCOME_FAILED",
	"WORK_OUTCOME_NO_PROGRESS",
	"WORK_OUTCOME_TIME_LIMIT",
	"WORK_OUTCOME_ABANDONED",
	"WORK_OUTCOME_SUCCEEDED",
}

type ResponseHeader struct {
	Cluster     string `json:"cluster,omitempty"`
	Incarnation string `json:"incarnation,omitempty"`
	Revision    int64  `json:"revision,omitempty,string"`
	NodeID      string `json:"nodeId,omitempty"`
	LeaderID    string `json:"leaderId,omitempty"`
	PaceMs      uint32 `json:"paceMs,omitempty"`
}

func (m *ResponseHeader) Encode(to *protobuf.Writer) {
	to.String(1, m.Cluster)
	to.String(2, m.Incarnation)
	to.Int64(3, m.Revision)
	to.String(4, m.NodeID)
	to.String(5, m.LeaderID)
	to.Uint32(6, m.PaceMs)
}

func (m *ResponseHeader) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Cluster = from.String()
		case 2<<3 | protobuf.Delimited:
			m.Incarnation = from.String()
		case 3<<3 | protobuf.Varint:
			m.Revision = from.Int64()
		case 4<<3 | protobuf.Delimited:
			m.NodeID = from.String()
		case 5<<3 | protobuf.Delimited:
			m.LeaderID = from.String()
		case 6<<3 | protobuf.Varint:
			m.PaceMs = from.Uint32()
		default:
			from.Skip(tag)
		}
	}
}

type LeaseRef struct {
	Domain string `json:"domain,omitempty"`
	Token  int64  `json:"token,omitempty,string"`
}

func (m *LeaseRef) Encode(to *protobuf.Writer) {
	to.String(1, m.Domain)
	to.Int64(2, m.Token)
}

func (m *LeaseRef) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Domain = from.String()
		case 2<<3 | protobuf.Varint:
			m.Token = from.Int64()
		default:
			from.Skip(tag)
		}
	}
}

type Lease struct {
	Domain          string            `json:"domain,omitempty"`
	Token           int64             `json:"token,omitempty,string"`
	Holder          string            `json:"holder,omitempty"`
	Metadata        map[string]string `json:"metadata,omitempty"`
	TTLMs           uint32            `json:"ttlMs,omitempty"`
	GrantedAtUnixMs int64             `json:"grantedAtUnixMs,omitempty,string"`
	MinHoldMs       uint32            `json:"minHoldMs,omitempty"`
	Shared          bool              `json:"shared,omitempty"`
	Share           LeaseRef          `json:"share,omitempty"`
	CrashGraceMs    uint32            `json:"crashGraceMs,omitempty"`
	Lifeline        LifelineStatus    `json:"lifeline,omitempty"`
	Run             Run               `json:"run,omitempty"`
}

func (m *Lease) Encode(to *protobuf.Writer) {
	to.String(1, m.Domain)
	to.Int64(2, m.Token)
	to.String(3, m.Holder)
	to.Map(4, m.Metadata)
	to.Uint32(5, m.TTLMs)
	to.Int64(6, m.GrantedAtUnixMs)
	to.Uint32(7, m.MinHoldMs)
	to.Bool(8, m.Shared)
	to.Message(9, m.Share.Encode)
	to.Uint32(10, m.CrashGraceMs)
	to.Message(11, m.Lifeline.Encode)
	to.Message(12, m.Run.Encode)
}

func (m *Lease) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Domain = from.String()
		case 2<<3 | protobuf.Varint:
			m.Token = from.Int64()
		case 3<<3 | protobuf.Delimited:
			m.Holder = from.String()
		case 4<<3 | protobuf.Delimited:
			from.MapEntry(&m.Metadata)
		case 5<<3 | protobuf.Varint:
			m.TTLMs = from.Uint32()
		case 6<<3 | protobuf.Varint:
			m.GrantedAtUnixMs = from.Int64()
		case 7<<3 | protobuf.Varint:
			m.MinHoldMs = from.Uint32()
		case 8<<3 | protobuf.Varint:
			m.Shared = from.Bool()
		case 9<<3 | protobuf.Delimited:
			m.Share.Decode(from, from.End())
		case 10<<3 | protobuf.Varint:
			m.CrashGraceMs = from.Uint32()
		case 11<<3 | protobuf.Delimited:
			m.Lifeline.Decode(from, from.End())
		case 12<<3 | protobuf.Delimited:
			m.Run.Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type LifelineStatus struct {
	State          protobuf.Enum `json:"state,omitempty"`
	CrashGraceMs   uint32        `json:"crashGraceMs,omitempty"`
	ClosedAtUnixMs int64         `json:"closedAtUnixMs,omitempty,string"`
	Explanation    string        `json:"explanation,omitempty"`
}

func (m *LifelineStatus) Encode(to *protobuf.Writer) {
	to.Enum(1, m.State, namesOfLifelineState)
	to.Uint32(2, m.CrashGraceMs)
	to.Int64(3, m.ClosedAtUnixMs)
	to.String(4, m.Explanation)
}

func (m *LifelineStatus) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Varint:
			m.State = from.Enum(namesOfLifelineState)
		case 2<<3 | protobuf.Varint:
			m.CrashGraceMs = from.Uint32()
		case 3<<3 | protobuf.Varint:
			m.ClosedAtUnixMs = from.Int64()
		case 4<<3 | protobuf.Delimited:
			m.Explanation = from.String()
		default:
			from.Skip(tag)
		}
	}
}

type AcquireRequest struct {
	Domain       string            `json:"domain,omitempty"`
	RequestID    string            `json:"requestId,omitempty"`
	Holder       string            `json:"holder,omitempty"`
	TTLMs        uint32            `json:"ttlMs,omitempty"`
	WaitMs       uint32            `json:"waitMs,omitempty"`
	Metadata     map[string]string `json:"metadata,omitempty"`
	CoolDownMs   uint32            `json:"coolDownMs,omitempty"`
	Slots        uint32            `json:"slots,omitempty"`
	SeenRevision int64             `json:"seenRevision,omitempty,string"`
	MinHoldMs    uint32            `json:"minHoldMs,omitempty"`
	Shared       bool              `json:"shared,omitempty"`
	WaitForever  bool              `json:"waitForever,omitempty"`
	CrashGraceMs uint32            `json:"crashGraceMs,omitempty"`
	LifelineID   string            `json:"lifelineId,omitempty"`
	Schedule     *ScheduleSpec     `json:"schedule,omitempty"`
}

func (m *AcquireRequest) Encode(to *protobuf.Writer) {
	to.String(1, m.Domain)
	to.String(2, m.RequestID)
	to.String(3, m.Holder)
	to.Uint32(4, m.TTLMs)
	to.Uint32(5, m.WaitMs)
	to.Map(6, m.Metadata)
	to.Uint32(7, m.CoolDownMs)
	to.Uint32(8, m.Slots)
	to.Int64(9, m.SeenRevision)
	to.Uint32(10, m.MinHoldMs)
	to.Bool(11, m.Shared)
	to.Bool(12, m.WaitForever)
	to.Uint32(13, m.CrashGraceMs)
	to.String(14, m.LifelineID)
	if m.Schedule != nil {
		to.Message(15, m.Schedule.Encode)
	}
}

func (m *AcquireRequest) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Domain = from.String()
		case 2<<3 | protobuf.Delimited:
			m.RequestID = from.String()
		case 3<<3 | protobuf.Delimited:
			m.Holder = from.String()
		case 4<<3 | protobuf.Varint:
			m.TTLMs = from.Uint32()
		case 5<<3 | protobuf.Varint:
			m.WaitMs = from.Uint32()
		case 6<<3 | protobuf.Delimited:
			from.MapEntry(&m.Metadata)
		case 7<<3 | protobuf.Varint:
			m.CoolDownMs = from.Uint32()
		case 8<<3 | protobuf.Varint:
			m.Slots = from.Uint32()
		case 9<<3 | protobuf.Varint:
			m.SeenRevision = from.Int64()
		case 10<<3 | protobuf.Varint:
			m.MinHoldMs = from.Uint32()
		case 11<<3 | protobuf.Varint:
			m.Shared = from.Bool()
		case 12<<3 | protobuf.Varint:
			m.WaitForever = from.Bool()
		case 13<<3 | protobuf.Varint:
			m.CrashGraceMs = from.Uint32()
		case 14<<3 | protobuf.Delimited:
			m.LifelineID = from.String()
		case 15<<3 | protobuf.Delimited:
			if m.Schedule == nil {
				m.Schedule = new(ScheduleSpec)
			}
			m.Schedule.Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type ScheduleSpec struct {
	Cron       string `json:"cron,omitempty"`
	TimeZone   string `json:"timeZone,omitempty"`
	EveryMs    uint32 `json:"everyMs,omitempty"`
	LatestOnly bool   `json:"latestOnly,omitempty"`
}

func (m *ScheduleSpec) Encode(to *protobuf.Writer) {
	to.String(1, m.Cron)
	to.String(2, m.TimeZone)
	to.Uint32(3, m.EveryMs)
	to.Bool(4, m.LatestOnly)
}

func (m *ScheduleSpec) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Cron = from.String()
		case 2<<3 | protobuf.Delimited:
			m.TimeZone = from.String()
		case 3<<3 | protobuf.Varint:
			m.EveryMs = from.Uint32()
		case 4<<3 | protobuf.Varint:
			m.LatestOnly = from.Bool()
		default:
			from.Skip(tag)
		}
	}
}

type Run struct {
	DueAtUnixMs int64  `json:"dueAtUnixMs,omitempty,string"`
	Attempt     uint32 `json:"attempt,omitempty"`
}

func (m *Run) Encode(to *protobuf.Writer) {
	to.Int64(1, m.DueAtUnixMs)
	to.Uint32(2, m.Attempt)
}

func (m *Run) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Varint:
			m.DueAtUnixMs = from.Int64()
		case 2<<3 | protobuf.Varint:
			m.Attempt = from.Uint32()
		default:
			from.Skip(tag)
		}
	}
}

type LifelineRequest struct {
	ID      string `json:"id,omitempty"`
	Number  uint32 `json:"number,omitempty"`
	Route   string `json:"route,omitempty"`
	Resumed bool   `json:"resumed,omitempty"`
}

type LifelineResponse struct {
	Header ResponseHeader `json:"header,omitempty"`
}

func (m LifelineResponse) GetHeader() ResponseHeader {
	return m.Header
}

type AcquireResponse struct {
	Header     ResponseHeader `json:"header,omitempty"`
	RequestID  string         `json:"requestId,omitempty"`
	Granted    *Lease         `json:"granted,omitempty"`
	Queued     *Queued        `json:"queued,omitempty"`
	NotGranted *NotGranted    `json:"notGranted,omitempty"`
	Ended      *Ended         `json:"ended,omitempty"`
}

func (m AcquireResponse) GetHeader() ResponseHeader {
	return m.Header
}

func (m *AcquireResponse) Encode(to *protobuf.Writer) {
	to.Message(1, m.Header.Encode)
	to.String(2, m.RequestID)
	if m.Granted != nil {
		to.Message(3, m.Granted.Encode)
	}
	if m.Queued != nil {
		to.Message(4, m.Queued.Encode)
	}
	if m.NotGranted != nil {
		to.Message(5, m.NotGranted.Encode)
	}
	if m.Ended != nil {
		to.Message(6, m.Ended.Encode)
	}
}

func (m *AcquireResponse) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Header.Decode(from, from.End())
		case 2<<3 | protobuf.Delimited:
			m.RequestID = from.String()
		case 3<<3 | protobuf.Delimited:
			if m.Granted == nil {
				m.Granted, m.Queued, m.NotGranted, m.Ended = new(Lease), nil, nil, nil
			}
			m.Granted.Decode(from, from.End())
		case 4<<3 | protobuf.Delimited:
			if m.Queued == nil {
				m.Granted, m.Queued, m.NotGranted, m.Ended = nil, new(Queued), nil, nil
			}
			m.Queued.Decode(from, from.End())
		case 5<<3 | protobuf.Delimited:
			if m.NotGranted == nil {
				m.Granted, m.Queued, m.NotGranted, m.Ended = nil, nil, new(NotGranted), nil
			}
			m.NotGranted.Decode(from, from.End())
		case 6<<3 | protobuf.Delimited:
			if m.Ended == nil {
				m.Granted, m.Queued, m.NotGranted, m.Ended = nil, nil, nil, new(Ended)
			}
			m.Ended.Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type Queued struct {
	Position uint32 `json:"position,omitempty"`
	Current  Lease  `json:"current,omitempty"`
	SlackMs  uint32 `json:"slackMs,omitempty"`
}

func (m *Queued) Encode(to *protobuf.Writer) {
	to.Uint32(1, m.Position)
	to.Message(2, m.Current.Encode)
	to.Uint32(3, m.SlackMs)
}

func (m *Queued) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Varint:
			m.Position = from.Uint32()
		case 2<<3 | protobuf.Delimited:
			m.Current.Decode(from, from.End())
		case 3<<3 | protobuf.Varint:
			m.SlackMs = from.Uint32()
		default:
			from.Skip(tag)
		}
	}
}

type NotGranted struct {
	Reason         protobuf.Enum `json:"reason,omitempty"`
	Current        Lease         `json:"current,omitempty"`
	QueueLength    uint32        `json:"queueLength,omitempty"`
	CoolDownLeftMs uint32        `json:"coolDownLeftMs,omitempty"`
}

func (m *NotGranted) Encode(to *protobuf.Writer) {
	to.Enum(1, m.Reason, namesOfNotGrantedReason)
	to.Message(2, m.Current.Encode)
	to.Uint32(3, m.QueueLength)
	to.Uint32(4, m.CoolDownLeftMs)
}

func (m *NotGranted) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Varint:
			m.Reason = from.Enum(namesOfNotGrantedReason)
		case 2<<3 | protobuf.Delimited:
			m.Current.Decode(from, from.End())
		case 3<<3 | protobuf.Varint:
			m.QueueLength = from.Uint32()
		case 4<<3 | protobuf.Varint:
			m.CoolDownLeftMs = from.Uint32()
		default:
			from.Skip(tag)
		}
	}
}

type Ended struct {
	Lease        LeaseRef      `json:"lease,omitempty"`
	Reason       protobuf.Enum `json:"reason,omitempty"`
	By           string        `json:"by,omitempty"`
	Note         string        `json:"note,omitempty"`
	CurrentToken int64         `json:"currentToken,omitempty,string"`
}

func (m *Ended) Encode(to *protobuf.Writer) {
	to.Message(1, m.Lease.Encode)
	to.Enum(2, m.Reason, namesOfEndReason)
	to.String(3, m.By)
	to.String(4, m.Note)
	to.Int64(5, m.CurrentToken)
}

func (m *Ended) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Lease.Decode(from, from.End())
		case 2<<3 | protobuf.Varint:
			m.Reason = from.Enum(namesOfEndReason)
		case 3<<3 | protobuf.Delimited:
			m.By = from.String()
		case 4<<3 | protobuf.Delimited:
			m.Note = from.String()
		case 5<<3 | protobuf.Varint:
			m.CurrentToken = from.Int64()
		default:
			from.Skip(tag)
		}
	}
}

type RenewRequest struct {
	Leases []LeaseRef `json:"leases,omitempty"`
}

func (m *RenewRequest) Encode(to *protobuf.Writer) {
	for at := range m.Leases {
		to.Message(1, m.Leases[at].Encode)
	}
}

func (m *RenewRequest) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Leases = append(m.Leases, LeaseRef{})
			m.Leases[len(m.Leases)-1].Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type RenewResponse struct {
	Header  ResponseHeader `json:"header,omitempty"`
	Results []RenewResult  `json:"results,omitempty"`
}

func (m RenewResponse) GetHeader() ResponseHeader {
	return m.Header
}

func (m *RenewResponse) Encode(to *protobuf.Writer) {
	to.Message(1, m.Header.Encode)
	for at := range m.Results {
		to.Message(2, m.Results[at].Encode)
	}
}

func (m *RenewResponse) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Header.Decode(from, from.End())
		case 2<<3 | protobuf.Delimited:
			m.Results = append(m.Results, RenewResult{})
			m.Results[len(m.Results)-1].Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type RenewResult struct {
	Live  *Live  `json:"live,omitempty"`
	Ended *Ended `json:"ended,omitempty"`
}

func (m *RenewResult) Encode(to *protobuf.Writer) {
	if m.Live != nil {
		to.Message(1, m.Live.Encode)
	}
	if m.Ended != nil {
		to.Message(2, m.Ended.Encode)
	}
}

func (m *RenewResult) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			if m.Live == nil {
				m.Live, m.Ended = new(Live), nil
			}
			m.Live.Decode(from, from.End())
		case 2<<3 | protobuf.Delimited:
			if m.Ended == nil {
				m.Live, m.Ended = nil, new(Ended)
			}
			m.Ended.Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type Live struct {
	TTLMs uint32 `json:"ttlMs,omitempty"`
}

func (m *Live) Encode(to *protobuf.Writer) {
	to.Uint32(1, m.TTLMs)
}

func (m *Live) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Varint:
			m.TTLMs = from.Uint32()
		default:
			from.Skip(tag)
		}
	}
}

type ReleaseRequest struct {
	Lease    *LeaseRef     `json:"lease,omitempty"`
	Outcome  protobuf.Enum `json:"outcome,omitempty"`
	ExitCode uint32        `json:"exitCode,omitempty"`
	Signal   string        `json:"signal,omitempty"`
}

func (m *ReleaseRequest) Encode(to *protobuf.Writer) {
	if m.Lease != nil {
		to.Message(1, m.Lease.Encode)
	}
	to.Enum(2, m.Outcome, namesOfWorkOutcome)
	to.Uint32(3, m.ExitCode)
	to.String(4, m.Signal)
}

func (m *ReleaseRequest) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			if m.Lease == nil {
				m.Lease = new(LeaseRef)
			}
			m.Lease.Decode(from, from.End())
		case 2<<3 | protobuf.Varint:
			m.Outcome = from.Enum(namesOfWorkOutcome)
		case 3<<3 | protobuf.Varint:
			m.ExitCode = from.Uint32()
		case 4<<3 | protobuf.Delimited:
			m.Signal = from.String()
		default:
			from.Skip(tag)
		}
	}
}

type ReleaseResponse struct {
	Header   ResponseHeader `json:"header,omitempty"`
	Released bool           `json:"released,omitempty"`
	Ended    Ended          `json:"ended,omitempty"`
}

func (m ReleaseResponse) GetHeader() ResponseHeader {
	return m.Header
}

func (m *ReleaseResponse) Encode(to *protobuf.Writer) {
	to.Message(1, m.Header.Encode)
	to.Bool(2, m.Released)
	to.Message(3, m.Ended.Encode)
}

func (m *ReleaseResponse) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Header.Decode(from, from.End())
		case 2<<3 | protobuf.Varint:
			m.Released = from.Bool()
		case 3<<3 | protobuf.Delimited:
			m.Ended.Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type WithdrawRequest struct {
	Domain    string `json:"domain,omitempty"`
	RequestID string `json:"requestId,omitempty"`
}

func (m *WithdrawRequest) Encode(to *protobuf.Writer) {
	to.String(1, m.Domain)
	to.String(2, m.RequestID)
}

func (m *WithdrawRequest) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Domain = from.String()
		case 2<<3 | protobuf.Delimited:
			m.RequestID = from.String()
		default:
			from.Skip(tag)
		}
	}
}

type WithdrawResponse struct {
	Header ResponseHeader `json:"header,omitempty"`
}

func (m WithdrawResponse) GetHeader() ResponseHeader {
	return m.Header
}

func (m *WithdrawResponse) Encode(to *protobuf.Writer) {
	to.Message(1, m.Header.Encode)
}

func (m *WithdrawResponse) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Header.Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type VerifyRequest struct {
	Lease     *LeaseRef     `json:"lease,omitempty"`
	Freshness protobuf.Enum `json:"freshness,omitempty"`
}

type VerifyResponse struct {
	Header  ResponseHeader `json:"header,omitempty"`
	Current *Live          `json:"current,omitempty"`
	Ended   *Ended         `json:"ended,omitempty"`
}

func (m VerifyResponse) GetHeader() ResponseHeader {
	return m.Header
}

type GetRequest struct {
	Domain    string        `json:"domain,omitempty"`
	Freshness protobuf.Enum `json:"freshness,omitempty"`
}

type GetResponse struct {
	Header ResponseHeader `json:"header,omitempty"`
	Domain Domain         `json:"domain,omitempty"`
}

func (m GetResponse) GetHeader() ResponseHeader {
	return m.Header
}

type Domain struct {
	Name           string        `json:"name,omitempty"`
	Lease          Lease         `json:"lease,omitempty"`
	LeftMs         uint32        `json:"leftMs,omitempty"`
	QueueLength    uint32        `json:"queueLength,omitempty"`
	Waiters        []Waiter      `json:"waiters,omitempty"`
	CoolDownLeftMs uint32        `json:"coolDownLeftMs,omitempty"`
	Details        DomainDetails `json:"details,omitempty"`
}

type DomainDetails struct {
	Principal          string `json:"principal,omitempty"`
	WaitingSinceUnixMs int64  `json:"waitingSinceUnixMs,omitempty,string"`
	PossibleDeadlock   bool   `json:"possibleDeadlock,omitempty"`
	HolderWaitsFor     string `json:"holderWaitsFor,omitempty"`
}

type Waiter struct {
	Holder         string            `json:"holder,omitempty"`
	Metadata       map[string]string `json:"metadata,omitempty"`
	QueuedAtUnixMs int64             `json:"queuedAtUnixMs,omitempty,string"`
}

type ListRequest struct {
	Prefix    string        `json:"prefix,omitempty"`
	PageSize  uint32        `json:"pageSize,omitempty"`
	PageToken string        `json:"pageToken,omitempty"`
	Freshness protobuf.Enum `json:"freshness,omitempty"`
	Query     *ListQuery    `json:"query,omitempty"`
}

type ListQuery struct {
	Sort             protobuf.Enum `json:"sort,omitempty"`
	Waiting          bool          `json:"waiting,omitempty"`
	PossibleDeadlock bool          `json:"possibleDeadlock,omitempty"`
	Principal        string        `json:"principal,omitempty"`
}

type ListScan struct {
	NowUnixMs int64 `json:"nowUnixMs,omitempty,string"`
	Truncated bool  `json:"truncated,omitempty"`
}

type ListResponse struct {
	Header        ResponseHeader `json:"header,omitempty"`
	Domains       []Domain       `json:"domains,omitempty"`
	NextPageToken string         `json:"nextPageToken,omitempty"`
	Scan          ListScan       `json:"scan,omitempty"`
}

func (m ListResponse) GetHeader() ResponseHeader {
	return m.Header
}

type RunEnd struct {
	DueAtUnixMs int64  `json:"dueAtUnixMs,omitempty,string"`
	AtUnixMs    int64  `json:"atUnixMs,omitempty,string"`
	By          string `json:"by,omitempty"`
	Note        string `json:"note,omitempty"`
}

type Schedule struct {
	Domain          string        `json:"domain,omitempty"`
	Spec            ScheduleSpec  `json:"spec,omitempty"`
	State           protobuf.Enum `json:"state,omitempty"`
	Explanation     string        `json:"explanation,omitempty"`
	Run             Run           `json:"run,omitempty"`
	NextDueAtUnixMs int64         `json:"nextDueAtUnixMs,omitempty,string"`
	Late            bool          `json:"late,omitempty"`
	Replicas        uint32        `json:"replicas,omitempty"`
	LastSuccess     RunEnd        `json:"lastSuccess,omitempty"`
	LastError       RunEnd        `json:"lastError,omitempty"`
	LastSkip        RunEnd        `json:"lastSkip,omitempty"`
}

type ListSchedulesRequest struct {
	Prefix    string `json:"prefix,omitempty"`
	PageToken string `json:"pageToken,omitempty"`
	Exact     bool   `json:"exact,omitempty"`
}

type ListSchedulesResponse struct {
	Schedules     []Schedule `json:"schedules,omitempty"`
	NextPageToken string     `json:"nextPageToken,omitempty"`
}

type WatchRequest struct {
	Prefix        string `json:"prefix,omitempty"`
	StartRevision int64  `json:"startRevision,omitempty,string"`
}

type WatchResponse struct {
	Header    ResponseHeader  `json:"header,omitempty"`
	Events    *WatchEvents    `json:"events,omitempty"`
	Progress  *WatchProgress  `json:"progress,omitempty"`
	Compacted *WatchCompacted `json:"compacted,omitempty"`
}

func (m WatchResponse) GetHeader() ResponseHeader {
	return m.Header
}

type WatchEvents struct {
	Events []Event `json:"events,omitempty"`
}

type WatchProgress struct{}

type WatchCompacted struct {
	OldestRevision int64 `json:"oldestRevision,omitempty,string"`
}

type Event struct {
	Revision      int64         `json:"revision,omitempty,string"`
	Granted       *Lease        `json:"granted,omitempty"`
	Ended         *Ended        `json:"ended,omitempty"`
	QueueChanged  *QueueChanged `json:"queueChanged,omitempty"`
	EndedAtUnixMs int64         `json:"endedAtUnixMs,omitempty,string"`
}

type QueueChanged struct {
	Domain      string `json:"domain,omitempty"`
	QueueLength uint32 `json:"queueLength,omitempty"`
}

type PipelineRequest struct {
	Operations []Operation `json:"operations,omitempty"`
}

func (m *PipelineRequest) Encode(to *protobuf.Writer) {
	for at := range m.Operations {
		to.Message(1, m.Operations[at].Encode)
	}
}

func (m *PipelineRequest) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Operations = append(m.Operations, Operation{})
			m.Operations[len(m.Operations)-1].Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type Operation struct {
	ID        uint32           `json:"id,omitempty"`
	TimeoutMs uint32           `json:"timeoutMs,omitempty"`
	Acquire   *AcquireRequest  `json:"acquire,omitempty"`
	Renew     *RenewRequest    `json:"renew,omitempty"`
	Release   *ReleaseRequest  `json:"release,omitempty"`
	Withdraw  *WithdrawRequest `json:"withdraw,omitempty"`
	Unordered bool             `json:"unordered,omitempty"`
}

func (m *Operation) Encode(to *protobuf.Writer) {
	to.Uint32(1, m.ID)
	to.Uint32(2, m.TimeoutMs)
	if m.Acquire != nil {
		to.Message(3, m.Acquire.Encode)
	}
	if m.Renew != nil {
		to.Message(4, m.Renew.Encode)
	}
	if m.Release != nil {
		to.Message(5, m.Release.Encode)
	}
	if m.Withdraw != nil {
		to.Message(6, m.Withdraw.Encode)
	}
	to.Bool(7, m.Unordered)
}

func (m *Operation) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Varint:
			m.ID = from.Uint32()
		case 2<<3 | protobuf.Varint:
			m.TimeoutMs = from.Uint32()
		case 3<<3 | protobuf.Delimited:
			if m.Acquire == nil {
				m.Acquire, m.Renew, m.Release, m.Withdraw = new(AcquireRequest), nil, nil, nil
			}
			m.Acquire.Decode(from, from.End())
		case 4<<3 | protobuf.Delimited:
			if m.Renew == nil {
				m.Acquire, m.Renew, m.Release, m.Withdraw = nil, new(RenewRequest), nil, nil
			}
			m.Renew.Decode(from, from.End())
		case 5<<3 | protobuf.Delimited:
			if m.Release == nil {
				m.Acquire, m.Renew, m.Release, m.Withdraw = nil, nil, new(ReleaseRequest), nil
			}
			m.Release.Decode(from, from.End())
		case 6<<3 | protobuf.Delimited:
			if m.Withdraw == nil {
				m.Acquire, m.Renew, m.Release, m.Withdraw = nil, nil, nil, new(WithdrawRequest)
			}
			m.Withdraw.Decode(from, from.End())
		case 7<<3 | protobuf.Varint:
			m.Unordered = from.Bool()
		default:
			from.Skip(tag)
		}
	}
}

type PipelineResponse struct {
	Header  ResponseHeader    `json:"header,omitempty"`
	Results []OperationResult `json:"results,omitempty"`
}

func (m PipelineResponse) GetHeader() ResponseHeader {
	return m.Header
}

func (m *PipelineResponse) Encode(to *protobuf.Writer) {
	to.Message(1, m.Header.Encode)
	for at := range m.Results {
		to.Message(2, m.Results[at].Encode)
	}
}

func (m *PipelineResponse) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Delimited:
			m.Header.Decode(from, from.End())
		case 2<<3 | protobuf.Delimited:
			m.Results = append(m.Results, OperationResult{})
			m.Results[len(m.Results)-1].Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type OperationResult struct {
	ID       uint32            `json:"id,omitempty"`
	Acquire  *AcquireResponse  `json:"acquire,omitempty"`
	Renew    *RenewResponse    `json:"renew,omitempty"`
	Release  *ReleaseResponse  `json:"release,omitempty"`
	Withdraw *WithdrawResponse `json:"withdraw,omitempty"`
	Error    *OperationError   `json:"error,omitempty"`
}

func (m *OperationResult) Encode(to *protobuf.Writer) {
	to.Uint32(1, m.ID)
	if m.Acquire != nil {
		to.Message(2, m.Acquire.Encode)
	}
	if m.Renew != nil {
		to.Message(3, m.Renew.Encode)
	}
	if m.Release != nil {
		to.Message(4, m.Release.Encode)
	}
	if m.Withdraw != nil {
		to.Message(5, m.Withdraw.Encode)
	}
	if m.Error != nil {
		to.Message(6, m.Error.Encode)
	}
}

func (m *OperationResult) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Varint:
			m.ID = from.Uint32()
		case 2<<3 | protobuf.Delimited:
			if m.Acquire == nil {
				m.Acquire, m.Renew, m.Release, m.Withdraw, m.Error = new(AcquireResponse), nil, nil, nil, nil
			}
			m.Acquire.Decode(from, from.End())
		case 3<<3 | protobuf.Delimited:
			if m.Renew == nil {
				m.Acquire, m.Renew, m.Release, m.Withdraw, m.Error = nil, new(RenewResponse), nil, nil, nil
			}
			m.Renew.Decode(from, from.End())
		case 4<<3 | protobuf.Delimited:
			if m.Release == nil {
				m.Acquire, m.Renew, m.Release, m.Withdraw, m.Error = nil, nil, new(ReleaseResponse), nil, nil
			}
			m.Release.Decode(from, from.End())
		case 5<<3 | protobuf.Delimited:
			if m.Withdraw == nil {
				m.Acquire, m.Renew, m.Release, m.Withdraw, m.Error = nil, nil, nil, new(WithdrawResponse), nil
			}
			m.Withdraw.Decode(from, from.End())
		case 6<<3 | protobuf.Delimited:
			if m.Error == nil {
				m.Acquire, m.Renew, m.Release, m.Withdraw, m.Error = nil, nil, nil, nil, new(OperationError)
			}
			m.Error.Decode(from, from.End())
		default:
			from.Skip(tag)
		}
	}
}

type OperationError struct {
	Code           uint32 `json:"code,omitempty"`
	Reason         string `json:"reason,omitempty"`
	Message        string `json:"message,omitempty"`
	OutcomeUnknown bool   `json:"outcomeUnknown,omitempty"`
	RetryDelayMs   uint32 `json:"retryDelayMs,omitempty"`
	Revision       int64  `json:"revision,omitempty,string"`
	Permanent      bool   `json:"permanent,omitempty"`
}

func (m *OperationError) Encode(to *protobuf.Writer) {
	to.Uint32(1, m.Code)
	to.String(2, m.Reason)
	to.String(3, m.Message)
	to.Bool(4, m.OutcomeUnknown)
	to.Uint32(5, m.RetryDelayMs)
	to.Int64(6, m.Revision)
	to.Bool(7, m.Permanent)
}

func (m *OperationError) Decode(from *protobuf.Reader, end int) {
	for from.Before(end) {
		switch tag := from.Tag(); tag {
		case 1<<3 | protobuf.Varint:
			m.Code = from.Uint32()
		case 2<<3 | protobuf.Delimited:
			m.Reason = from.String()
		case 3<<3 | protobuf.Delimited:
			m.Message = from.String()
		case 4<<3 | protobuf.Varint:
			m.OutcomeUnknown = from.Bool()
		case 5<<3 | protobuf.Varint:
			m.RetryDelayMs = from.Uint32()
		case 6<<3 | protobuf.Varint:
			m.Revision = from.Int64()
		case 7<<3 | protobuf.Varint:
			m.Permanent = from.Bool()
		default:
			from.Skip(tag)
		}
	}
}
