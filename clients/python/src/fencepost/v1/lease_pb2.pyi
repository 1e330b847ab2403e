from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class LifelineState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    LIFELINE_STATE_UNSPECIFIED: _ClassVar[LifelineState]
    LIFELINE_STATE_OPEN: _ClassVar[LifelineState]
    LIFELINE_STATE_MISSING: _ClassVar[LifelineState]
    LIFELINE_STATE_PARDONED: _ClassVar[LifelineState]
    LIFELINE_STATE_UNWITNESSED: _ClassVar[LifelineState]
    LIFELINE_STATE_EXPIRING: _ClassVar[LifelineState]

class NotGrantedReason(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    NOT_GRANTED_REASON_UNSPECIFIED: _ClassVar[NotGrantedReason]
    NOT_GRANTED_REASON_HELD: _ClassVar[NotGrantedReason]
    NOT_GRANTED_REASON_WAIT_OVER: _ClassVar[NotGrantedReason]
    NOT_GRANTED_REASON_QUEUE_FULL: _ClassVar[NotGrantedReason]
    NOT_GRANTED_REASON_COOL_DOWN: _ClassVar[NotGrantedReason]
    NOT_GRANTED_REASON_SLOTS_DIFFER: _ClassVar[NotGrantedReason]
    NOT_GRANTED_REASON_RECOVERING: _ClassVar[NotGrantedReason]

class EndReason(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    END_REASON_UNSPECIFIED: _ClassVar[EndReason]
    END_REASON_EXPIRED: _ClassVar[EndReason]
    END_REASON_RELEASED: _ClassVar[EndReason]
    END_REASON_WITHDRAWN: _ClassVar[EndReason]
    END_REASON_FORCE_RELEASED: _ClassVar[EndReason]
    END_REASON_EARLIER_HISTORY: _ClassVar[EndReason]
    END_REASON_NEVER_GRANTED: _ClassVar[EndReason]
    END_REASON_LEFT_QUEUE: _ClassVar[EndReason]

class WorkOutcome(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    WORK_OUTCOME_UNSPECIFIED: _ClassVar[WorkOutcome]
    WORK_OUTCOME_FAILED: _ClassVar[WorkOutcome]
    WORK_OUTCOME_NO_PROGRESS: _ClassVar[WorkOutcome]
    WORK_OUTCOME_TIME_LIMIT: _ClassVar[WorkOutcome]
    WORK_OUTCOME_ABANDONED: _ClassVar[WorkOutcome]
    WORK_OUTCOME_SUCCEEDED: _ClassVar[WorkOutcome]

class Freshness(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    FRESHNESS_UNSPECIFIED: _ClassVar[Freshness]
    FRESHNESS_LINEARIZABLE: _ClassVar[Freshness]
    FRESHNESS_LOCAL: _ClassVar[Freshness]

class ListSort(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    LIST_SORT_UNSPECIFIED: _ClassVar[ListSort]
    LIST_SORT_AGE: _ClassVar[ListSort]
    LIST_SORT_WAIT: _ClassVar[ListSort]
    LIST_SORT_QUEUE: _ClassVar[ListSort]

class ScheduleState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    SCHEDULE_STATE_UNSPECIFIED: _ClassVar[ScheduleState]
    SCHEDULE_STATE_IDLE: _ClassVar[ScheduleState]
    SCHEDULE_STATE_DUE: _ClassVar[ScheduleState]
    SCHEDULE_STATE_RUNNING: _ClassVar[ScheduleState]
    SCHEDULE_STATE_RETRYING: _ClassVar[ScheduleState]
    SCHEDULE_STATE_SUSPENDED: _ClassVar[ScheduleState]
LIFELINE_STATE_UNSPECIFIED: LifelineState
LIFELINE_STATE_OPEN: LifelineState
LIFELINE_STATE_MISSING: LifelineState
LIFELINE_STATE_PARDONED: LifelineState
LIFELINE_STATE_UNWITNESSED: LifelineState
LIFELINE_STATE_EXPIRING: LifelineState
NOT_GRANTED_REASON_UNSPECIFIED: NotGrantedReason
NOT_GRANTED_REASON_HELD: NotGrantedReason
NOT_GRANTED_REASON_WAIT_OVER: NotGrantedReason
NOT_GRANTED_REASON_QUEUE_FULL: NotGrantedReason
NOT_GRANTED_REASON_COOL_DOWN: NotGrantedReason
NOT_GRANTED_REASON_SLOTS_DIFFER: NotGrantedReason
NOT_GRANTED_REASON_RECOVERING: NotGrantedReason
END_REASON_UNSPECIFIED: EndReason
END_REASON_EXPIRED: EndReason
END_REASON_RELEASED: EndReason
END_REASON_WITHDRAWN: EndReason
END_REASON_FORCE_RELEASED: EndReason
END_REASON_EARLIER_HISTORY: EndReason
END_REASON_NEVER_GRANTED: EndReason
END_REASON_LEFT_QUEUE: EndReason
WORK_OUTCOME_UNSPECIFIED: WorkOutcome
WORK_OUTCOME_FAILED: WorkOutcome
WORK_OUTCOME_NO_PROGRESS: WorkOutcome
WORK_OUTCOME_TIME_LIMIT: WorkOutcome
WORK_OUTCOME_ABANDONED: WorkOutcome
WORK_OUTCOME_SUCCEEDED: WorkOutcome
FRESHNESS_UNSPECIFIED: Freshness
FRESHNESS_LINEARIZABLE: Freshness
FRESHNESS_LOCAL: Freshness
LIST_SORT_UNSPECIFIED: ListSort
LIST_SORT_AGE: ListSort
LIST_SORT_WAIT: ListSort
LIST_SORT_QUEUE: ListSort
SCHEDULE_STATE_UNSPECIFIED: ScheduleState
SCHEDULE_STATE_IDLE: ScheduleState
SCHEDULE_STATE_DUE: ScheduleState
SCHEDULE_STATE_RUNNING: ScheduleState
SCHEDULE_STATE_RETRYING: ScheduleState
SCHEDULE_STATE_SUSPENDED: ScheduleState

class ResponseHeader(_message.Message):
    __slots__ = ("cluster", "incarnation", "revision", "node_id", "leader_id", "pace_ms")
    CLUSTER_FIELD_NUMBER: _ClassVar[int]
    INCARNATION_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    LEADER_ID_FIELD_NUMBER: _ClassVar[int]
    PACE_MS_FIELD_NUMBER: _ClassVar[int]
    cluster: str
    incarnation: str
    revision: int
    node_id: str
    leader_id: str
    pace_ms: int
    def __init__(self, cluster: _Optional[str] = ..., incarnation: _Optional[str] = ..., revision: _Optional[int] = ..., node_id: _Optional[str] = ..., leader_id: _Optional[str] = ..., pace_ms: _Optional[int] = ...) -> None: ...

class LeaseRef(_message.Message):
    __slots__ = ("domain", "token")
    DOMAIN_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    domain: str
    token: int
    def __init__(self, domain: _Optional[str] = ..., token: _Optional[int] = ...) -> None: ...

class Lease(_message.Message):
    __slots__ = ("domain", "token", "holder", "metadata", "ttl_ms", "granted_at_unix_ms", "min_hold_ms", "shared", "share", "crash_grace_ms", "lifeline", "run")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    DOMAIN_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    HOLDER_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    GRANTED_AT_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    MIN_HOLD_MS_FIELD_NUMBER: _ClassVar[int]
    SHARED_FIELD_NUMBER: _ClassVar[int]
    SHARE_FIELD_NUMBER: _ClassVar[int]
    CRASH_GRACE_MS_FIELD_NUMBER: _ClassVar[int]
    LIFELINE_FIELD_NUMBER: _ClassVar[int]
    RUN_FIELD_NUMBER: _ClassVar[int]
    domain: str
    token: int
    holder: str
    metadata: _containers.ScalarMap[str, str]
    ttl_ms: int
    granted_at_unix_ms: int
    min_hold_ms: int
    shared: bool
    share: LeaseRef
    crash_grace_ms: int
    lifeline: LifelineStatus
    run: Run
    def __init__(self, domain: _Optional[str] = ..., token: _Optional[int] = ..., holder: _Optional[str] = ..., metadata: _Optional[_Mapping[str, str]] = ..., ttl_ms: _Optional[int] = ..., granted_at_unix_ms: _Optional[int] = ..., min_hold_ms: _Optional[int] = ..., shared: _Optional[bool] = ..., share: _Optional[_Union[LeaseRef, _Mapping]] = ..., crash_grace_ms: _Optional[int] = ..., lifeline: _Optional[_Union[LifelineStatus, _Mapping]] = ..., run: _Optional[_Union[Run, _Mapping]] = ...) -> None: ...

class LifelineStatus(_message.Message):
    __slots__ = ("state", "crash_grace_ms", "closed_at_unix_ms", "explanation")
    STATE_FIELD_NUMBER: _ClassVar[int]
    CRASH_GRACE_MS_FIELD_NUMBER: _ClassVar[int]
    CLOSED_AT_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    EXPLANATION_FIELD_NUMBER: _ClassVar[int]
    state: LifelineState
    crash_grace_ms: int
    closed_at_unix_ms: int
    explanation: str
    def __init__(self, state: _Optional[_Union[LifelineState, str]] = ..., crash_grace_ms: _Optional[int] = ..., closed_at_unix_ms: _Optional[int] = ..., explanation: _Optional[str] = ...) -> None: ...

class AcquireRequest(_message.Message):
    __slots__ = ("domain", "request_id", "holder", "ttl_ms", "wait_ms", "metadata", "cool_down_ms", "slots", "seen_revision", "min_hold_ms", "shared", "wait_forever", "crash_grace_ms", "lifeline_id", "schedule")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    DOMAIN_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    HOLDER_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    WAIT_MS_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    COOL_DOWN_MS_FIELD_NUMBER: _ClassVar[int]
    SLOTS_FIELD_NUMBER: _ClassVar[int]
    SEEN_REVISION_FIELD_NUMBER: _ClassVar[int]
    MIN_HOLD_MS_FIELD_NUMBER: _ClassVar[int]
    SHARED_FIELD_NUMBER: _ClassVar[int]
    WAIT_FOREVER_FIELD_NUMBER: _ClassVar[int]
    CRASH_GRACE_MS_FIELD_NUMBER: _ClassVar[int]
    LIFELINE_ID_FIELD_NUMBER: _ClassVar[int]
    SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    domain: str
    request_id: str
    holder: str
    ttl_ms: int
    wait_ms: int
    metadata: _containers.ScalarMap[str, str]
    cool_down_ms: int
    slots: int
    seen_revision: int
    min_hold_ms: int
    shared: bool
    wait_forever: bool
    crash_grace_ms: int
    lifeline_id: str
    schedule: ScheduleSpec
    def __init__(self, domain: _Optional[str] = ..., request_id: _Optional[str] = ..., holder: _Optional[str] = ..., ttl_ms: _Optional[int] = ..., wait_ms: _Optional[int] = ..., metadata: _Optional[_Mapping[str, str]] = ..., cool_down_ms: _Optional[int] = ..., slots: _Optional[int] = ..., seen_revision: _Optional[int] = ..., min_hold_ms: _Optional[int] = ..., shared: _Optional[bool] = ..., wait_forever: _Optional[bool] = ..., crash_grace_ms: _Optional[int] = ..., lifeline_id: _Optional[str] = ..., schedule: _Optional[_Union[ScheduleSpec, _Mapping]] = ...) -> None: ...

class ScheduleSpec(_message.Message):
    __slots__ = ("cron", "time_zone", "every_ms", "latest_only")
    CRON_FIELD_NUMBER: _ClassVar[int]
    TIME_ZONE_FIELD_NUMBER: _ClassVar[int]
    EVERY_MS_FIELD_NUMBER: _ClassVar[int]
    LATEST_ONLY_FIELD_NUMBER: _ClassVar[int]
    cron: str
    time_zone: str
    every_ms: int
    latest_only: bool
    def __init__(self, cron: _Optional[str] = ..., time_zone: _Optional[str] = ..., every_ms: _Optional[int] = ..., latest_only: _Optional[bool] = ...) -> None: ...

class Run(_message.Message):
    __slots__ = ("due_at_unix_ms", "attempt")
    DUE_AT_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    due_at_unix_ms: int
    attempt: int
    def __init__(self, due_at_unix_ms: _Optional[int] = ..., attempt: _Optional[int] = ...) -> None: ...

class LifelineRequest(_message.Message):
    __slots__ = ("id", "number", "route", "resumed")
    ID_FIELD_NUMBER: _ClassVar[int]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    ROUTE_FIELD_NUMBER: _ClassVar[int]
    RESUMED_FIELD_NUMBER: _ClassVar[int]
    id: str
    number: int
    route: str
    resumed: bool
    def __init__(self, id: _Optional[str] = ..., number: _Optional[int] = ..., route: _Optional[str] = ..., resumed: _Optional[bool] = ...) -> None: ...

class LifelineResponse(_message.Message):
    __slots__ = ("header",)
    HEADER_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ...) -> None: ...

class AcquireResponse(_message.Message):
    __slots__ = ("header", "request_id", "granted", "queued", "not_granted", "ended")
    HEADER_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    GRANTED_FIELD_NUMBER: _ClassVar[int]
    QUEUED_FIELD_NUMBER: _ClassVar[int]
    NOT_GRANTED_FIELD_NUMBER: _ClassVar[int]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    request_id: str
    granted: Lease
    queued: Queued
    not_granted: NotGranted
    ended: Ended
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ..., request_id: _Optional[str] = ..., granted: _Optional[_Union[Lease, _Mapping]] = ..., queued: _Optional[_Union[Queued, _Mapping]] = ..., not_granted: _Optional[_Union[NotGranted, _Mapping]] = ..., ended: _Optional[_Union[Ended, _Mapping]] = ...) -> None: ...

class Queued(_message.Message):
    __slots__ = ("position", "current", "slack_ms")
    POSITION_FIELD_NUMBER: _ClassVar[int]
    CURRENT_FIELD_NUMBER: _ClassVar[int]
    SLACK_MS_FIELD_NUMBER: _ClassVar[int]
    position: int
    current: Lease
    slack_ms: int
    def __init__(self, position: _Optional[int] = ..., current: _Optional[_Union[Lease, _Mapping]] = ..., slack_ms: _Optional[int] = ...) -> None: ...

class NotGranted(_message.Message):
    __slots__ = ("reason", "current", "queue_length", "cool_down_left_ms")
    REASON_FIELD_NUMBER: _ClassVar[int]
    CURRENT_FIELD_NUMBER: _ClassVar[int]
    QUEUE_LENGTH_FIELD_NUMBER: _ClassVar[int]
    COOL_DOWN_LEFT_MS_FIELD_NUMBER: _ClassVar[int]
    reason: NotGrantedReason
    current: Lease
    queue_length: int
    cool_down_left_ms: int
    def __init__(self, reason: _Optional[_Union[NotGrantedReason, str]] = ..., current: _Optional[_Union[Lease, _Mapping]] = ..., queue_length: _Optional[int] = ..., cool_down_left_ms: _Optional[int] = ...) -> None: ...

class Ended(_message.Message):
    __slots__ = ("lease", "reason", "by", "note", "current_token")
    LEASE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    BY_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    CURRENT_TOKEN_FIELD_NUMBER: _ClassVar[int]
    lease: LeaseRef
    reason: EndReason
    by: str
    note: str
    current_token: int
    def __init__(self, lease: _Optional[_Union[LeaseRef, _Mapping]] = ..., reason: _Optional[_Union[EndReason, str]] = ..., by: _Optional[str] = ..., note: _Optional[str] = ..., current_token: _Optional[int] = ...) -> None: ...

class RenewRequest(_message.Message):
    __slots__ = ("leases",)
    LEASES_FIELD_NUMBER: _ClassVar[int]
    leases: _containers.RepeatedCompositeFieldContainer[LeaseRef]
    def __init__(self, leases: _Optional[_Iterable[_Union[LeaseRef, _Mapping]]] = ...) -> None: ...

class RenewResponse(_message.Message):
    __slots__ = ("header", "results")
    HEADER_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    results: _containers.RepeatedCompositeFieldContainer[RenewResult]
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ..., results: _Optional[_Iterable[_Union[RenewResult, _Mapping]]] = ...) -> None: ...

class RenewResult(_message.Message):
    __slots__ = ("live", "ended")
    LIVE_FIELD_NUMBER: _ClassVar[int]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    live: Live
    ended: Ended
    def __init__(self, live: _Optional[_Union[Live, _Mapping]] = ..., ended: _Optional[_Union[Ended, _Mapping]] = ...) -> None: ...

class Live(_message.Message):
    __slots__ = ("ttl_ms",)
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    ttl_ms: int
    def __init__(self, ttl_ms: _Optional[int] = ...) -> None: ...

class ReleaseRequest(_message.Message):
    __slots__ = ("lease", "outcome", "exit_code", "signal")
    LEASE_FIELD_NUMBER: _ClassVar[int]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    EXIT_CODE_FIELD_NUMBER: _ClassVar[int]
    SIGNAL_FIELD_NUMBER: _ClassVar[int]
    lease: LeaseRef
    outcome: WorkOutcome
    exit_code: int
    signal: str
    def __init__(self, lease: _Optional[_Union[LeaseRef, _Mapping]] = ..., outcome: _Optional[_Union[WorkOutcome, str]] = ..., exit_code: _Optional[int] = ..., signal: _Optional[str] = ...) -> None: ...

class ReleaseResponse(_message.Message):
    __slots__ = ("header", "released", "ended")
    HEADER_FIELD_NUMBER: _ClassVar[int]
    RELEASED_FIELD_NUMBER: _ClassVar[int]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    released: bool
    ended: Ended
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ..., released: _Optional[bool] = ..., ended: _Optional[_Union[Ended, _Mapping]] = ...) -> None: ...

class WithdrawRequest(_message.Message):
    __slots__ = ("domain", "request_id")
    DOMAIN_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    domain: str
    request_id: str
    def __init__(self, domain: _Optional[str] = ..., request_id: _Optional[str] = ...) -> None: ...

class WithdrawResponse(_message.Message):
    __slots__ = ("header",)
    HEADER_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ...) -> None: ...

class VerifyRequest(_message.Message):
    __slots__ = ("lease", "freshness")
    LEASE_FIELD_NUMBER: _ClassVar[int]
    FRESHNESS_FIELD_NUMBER: _ClassVar[int]
    lease: LeaseRef
    freshness: Freshness
    def __init__(self, lease: _Optional[_Union[LeaseRef, _Mapping]] = ..., freshness: _Optional[_Union[Freshness, str]] = ...) -> None: ...

class VerifyResponse(_message.Message):
    __slots__ = ("header", "current", "ended")
    HEADER_FIELD_NUMBER: _ClassVar[int]
    CURRENT_FIELD_NUMBER: _ClassVar[int]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    current: Live
    ended: Ended
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ..., current: _Optional[_Union[Live, _Mapping]] = ..., ended: _Optional[_Union[Ended, _Mapping]] = ...) -> None: ...

class GetRequest(_message.Message):
    __slots__ = ("domain", "freshness")
    DOMAIN_FIELD_NUMBER: _ClassVar[int]
    FRESHNESS_FIELD_NUMBER: _ClassVar[int]
    domain: str
    freshness: Freshness
    def __init__(self, domain: _Optional[str] = ..., freshness: _Optional[_Union[Freshness, str]] = ...) -> None: ...

class GetResponse(_message.Message):
    __slots__ = ("header", "domain")
    HEADER_FIELD_NUMBER: _ClassVar[int]
    DOMAIN_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    domain: Domain
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ..., domain: _Optional[_Union[Domain, _Mapping]] = ...) -> None: ...

class Domain(_message.Message):
    __slots__ = ("name", "lease", "left_ms", "queue_length", "waiters", "cool_down_left_ms", "details")
    NAME_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    LEFT_MS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_LENGTH_FIELD_NUMBER: _ClassVar[int]
    WAITERS_FIELD_NUMBER: _ClassVar[int]
    COOL_DOWN_LEFT_MS_FIELD_NUMBER: _ClassVar[int]
    DETAILS_FIELD_NUMBER: _ClassVar[int]
    name: str
    lease: Lease
    left_ms: int
    queue_length: int
    waiters: _containers.RepeatedCompositeFieldContainer[Waiter]
    cool_down_left_ms: int
    details: DomainDetails
    def __init__(self, name: _Optional[str] = ..., lease: _Optional[_Union[Lease, _Mapping]] = ..., left_ms: _Optional[int] = ..., queue_length: _Optional[int] = ..., waiters: _Optional[_Iterable[_Union[Waiter, _Mapping]]] = ..., cool_down_left_ms: _Optional[int] = ..., details: _Optional[_Union[DomainDetails, _Mapping]] = ...) -> None: ...

class DomainDetails(_message.Message):
    __slots__ = ("principal", "waiting_since_unix_ms", "possible_deadlock", "holder_waits_for")
    PRINCIPAL_FIELD_NUMBER: _ClassVar[int]
    WAITING_SINCE_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    POSSIBLE_DEADLOCK_FIELD_NUMBER: _ClassVar[int]
    HOLDER_WAITS_FOR_FIELD_NUMBER: _ClassVar[int]
    principal: str
    waiting_since_unix_ms: int
    possible_deadlock: bool
    holder_waits_for: str
    def __init__(self, principal: _Optional[str] = ..., waiting_since_unix_ms: _Optional[int] = ..., possible_deadlock: _Optional[bool] = ..., holder_waits_for: _Optional[str] = ...) -> None: ...

class Waiter(_message.Message):
    __slots__ = ("holder", "metadata", "queued_at_unix_ms")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    HOLDER_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    QUEUED_AT_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    holder: str
    metadata: _containers.ScalarMap[str, str]
    queued_at_unix_ms: int
    def __init__(self, holder: _Optional[str] = ..., metadata: _Optional[_Mapping[str, str]] = ..., queued_at_unix_ms: _Optional[int] = ...) -> None: ...

class ListRequest(_message.Message):
    __slots__ = ("prefix", "page_size", "page_token", "freshness", "query")
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    FRESHNESS_FIELD_NUMBER: _ClassVar[int]
    QUERY_FIELD_NUMBER: _ClassVar[int]
    prefix: str
    page_size: int
    page_token: str
    freshness: Freshness
    query: ListQuery
    def __init__(self, prefix: _Optional[str] = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ..., freshness: _Optional[_Union[Freshness, str]] = ..., query: _Optional[_Union[ListQuery, _Mapping]] = ...) -> None: ...

class ListQuery(_message.Message):
    __slots__ = ("sort", "waiting", "possible_deadlock", "principal")
    SORT_FIELD_NUMBER: _ClassVar[int]
    WAITING_FIELD_NUMBER: _ClassVar[int]
    POSSIBLE_DEADLOCK_FIELD_NUMBER: _ClassVar[int]
    PRINCIPAL_FIELD_NUMBER: _ClassVar[int]
    sort: ListSort
    waiting: bool
    possible_deadlock: bool
    principal: str
    def __init__(self, sort: _Optional[_Union[ListSort, str]] = ..., waiting: _Optional[bool] = ..., possible_deadlock: _Optional[bool] = ..., principal: _Optional[str] = ...) -> None: ...

class ListScan(_message.Message):
    __slots__ = ("now_unix_ms", "truncated")
    NOW_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    TRUNCATED_FIELD_NUMBER: _ClassVar[int]
    now_unix_ms: int
    truncated: bool
    def __init__(self, now_unix_ms: _Optional[int] = ..., truncated: _Optional[bool] = ...) -> None: ...

class ListResponse(_message.Message):
    __slots__ = ("header", "domains", "next_page_token", "scan")
    HEADER_FIELD_NUMBER: _ClassVar[int]
    DOMAINS_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    SCAN_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    domains: _containers.RepeatedCompositeFieldContainer[Domain]
    next_page_token: str
    scan: ListScan
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ..., domains: _Optional[_Iterable[_Union[Domain, _Mapping]]] = ..., next_page_token: _Optional[str] = ..., scan: _Optional[_Union[ListScan, _Mapping]] = ...) -> None: ...

class RunEnd(_message.Message):
    __slots__ = ("due_at_unix_ms", "at_unix_ms", "by", "note")
    DUE_AT_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    AT_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    BY_FIELD_NUMBER: _ClassVar[int]
    NOTE_FIELD_NUMBER: _ClassVar[int]
    due_at_unix_ms: int
    at_unix_ms: int
    by: str
    note: str
    def __init__(self, due_at_unix_ms: _Optional[int] = ..., at_unix_ms: _Optional[int] = ..., by: _Optional[str] = ..., note: _Optional[str] = ...) -> None: ...

class Schedule(_message.Message):
    __slots__ = ("domain", "spec", "state", "explanation", "run", "next_due_at_unix_ms", "late", "replicas", "last_success", "last_error", "last_skip")
    DOMAIN_FIELD_NUMBER: _ClassVar[int]
    SPEC_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    EXPLANATION_FIELD_NUMBER: _ClassVar[int]
    RUN_FIELD_NUMBER: _ClassVar[int]
    NEXT_DUE_AT_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    LATE_FIELD_NUMBER: _ClassVar[int]
    REPLICAS_FIELD_NUMBER: _ClassVar[int]
    LAST_SUCCESS_FIELD_NUMBER: _ClassVar[int]
    LAST_ERROR_FIELD_NUMBER: _ClassVar[int]
    LAST_SKIP_FIELD_NUMBER: _ClassVar[int]
    domain: str
    spec: ScheduleSpec
    state: ScheduleState
    explanation: str
    run: Run
    next_due_at_unix_ms: int
    late: bool
    replicas: int
    last_success: RunEnd
    last_error: RunEnd
    last_skip: RunEnd
    def __init__(self, domain: _Optional[str] = ..., spec: _Optional[_Union[ScheduleSpec, _Mapping]] = ..., state: _Optional[_Union[ScheduleState, str]] = ..., explanation: _Optional[str] = ..., run: _Optional[_Union[Run, _Mapping]] = ..., next_due_at_unix_ms: _Optional[int] = ..., late: _Optional[bool] = ..., replicas: _Optional[int] = ..., last_success: _Optional[_Union[RunEnd, _Mapping]] = ..., last_error: _Optional[_Union[RunEnd, _Mapping]] = ..., last_skip: _Optional[_Union[RunEnd, _Mapping]] = ...) -> None: ...

class ListSchedulesRequest(_message.Message):
    __slots__ = ("prefix", "page_token", "exact")
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    EXACT_FIELD_NUMBER: _ClassVar[int]
    prefix: str
    page_token: str
    exact: bool
    def __init__(self, prefix: _Optional[str] = ..., page_token: _Optional[str] = ..., exact: _Optional[bool] = ...) -> None: ...

class ListSchedulesResponse(_message.Message):
    __slots__ = ("schedules", "next_page_token")
    SCHEDULES_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    schedules: _containers.RepeatedCompositeFieldContainer[Schedule]
    next_page_token: str
    def __init__(self, schedules: _Optional[_Iterable[_Union[Schedule, _Mapping]]] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ("prefix", "start_revision")
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    START_REVISION_FIELD_NUMBER: _ClassVar[int]
    prefix: str
    start_revision: int
    def __init__(self, prefix: _Optional[str] = ..., start_revision: _Optional[int] = ...) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ("header", "events", "progress", "compacted")
    HEADER_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    COMPACTED_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    events: WatchEvents
    progress: WatchProgress
    compacted: WatchCompacted
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ..., events: _Optional[_Union[WatchEvents, _Mapping]] = ..., progress: _Optional[_Union[WatchProgress, _Mapping]] = ..., compacted: _Optional[_Union[WatchCompacted, _Mapping]] = ...) -> None: ...

class WatchEvents(_message.Message):
    __slots__ = ("events",)
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    events: _containers.RepeatedCompositeFieldContainer[Event]
    def __init__(self, events: _Optional[_Iterable[_Union[Event, _Mapping]]] = ...) -> None: ...

class WatchProgress(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class WatchCompacted(_message.Message):
    __slots__ = ("oldest_revision",)
    OLDEST_REVISION_FIELD_NUMBER: _ClassVar[int]
    oldest_revision: int
    def __init__(self, oldest_revision: _Optional[int] = ...) -> None: ...

class Event(_message.Message):
    __slots__ = ("revision", "granted", "ended", "queue_changed", "ended_at_unix_ms")
    REVISION_FIELD_NUMBER: _ClassVar[int]
    GRANTED_FIELD_NUMBER: _ClassVar[int]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    QUEUE_CHANGED_FIELD_NUMBER: _ClassVar[int]
    ENDED_AT_UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    revision: int
    granted: Lease
    ended: Ended
    queue_changed: QueueChanged
    ended_at_unix_ms: int
    def __init__(self, revision: _Optional[int] = ..., granted: _Optional[_Union[Lease, _Mapping]] = ..., ended: _Optional[_Union[Ended, _Mapping]] = ..., queue_changed: _Optional[_Union[QueueChanged, _Mapping]] = ..., ended_at_unix_ms: _Optional[int] = ...) -> None: ...

class QueueChanged(_message.Message):
    __slots__ = ("domain", "queue_length")
    DOMAIN_FIELD_NUMBER: _ClassVar[int]
    QUEUE_LENGTH_FIELD_NUMBER: _ClassVar[int]
    domain: str
    queue_length: int
    def __init__(self, domain: _Optional[str] = ..., queue_length: _Optional[int] = ...) -> None: ...

class PipelineRequest(_message.Message):
    __slots__ = ("operations",)
    OPERATIONS_FIELD_NUMBER: _ClassVar[int]
    operations: _containers.RepeatedCompositeFieldContainer[Operation]
    def __init__(self, operations: _Optional[_Iterable[_Union[Operation, _Mapping]]] = ...) -> None: ...

class Operation(_message.Message):
    __slots__ = ("id", "timeout_ms", "acquire", "renew", "release", "withdraw", "unordered")
    ID_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    ACQUIRE_FIELD_NUMBER: _ClassVar[int]
    RENEW_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    WITHDRAW_FIELD_NUMBER: _ClassVar[int]
    UNORDERED_FIELD_NUMBER: _ClassVar[int]
    id: int
    timeout_ms: int
    acquire: AcquireRequest
    renew: RenewRequest
    release: ReleaseRequest
    withdraw: WithdrawRequest
    unordered: bool
    def __init__(self, id: _Optional[int] = ..., timeout_ms: _Optional[int] = ..., acquire: _Optional[_Union[AcquireRequest, _Mapping]] = ..., renew: _Optional[_Union[RenewRequest, _Mapping]] = ..., release: _Optional[_Union[ReleaseRequest, _Mapping]] = ..., withdraw: _Optional[_Union[WithdrawRequest, _Mapping]] = ..., unordered: _Optional[bool] = ...) -> None: ...

class PipelineResponse(_message.Message):
    __slots__ = ("header", "results")
    HEADER_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    header: ResponseHeader
    results: _containers.RepeatedCompositeFieldContainer[OperationResult]
    def __init__(self, header: _Optional[_Union[ResponseHeader, _Mapping]] = ..., results: _Optional[_Iterable[_Union[OperationResult, _Mapping]]] = ...) -> None: ...

class OperationResult(_message.Message):
    __slots__ = ("id", "acquire", "renew", "release", "withdraw", "error")
    ID_FIELD_NUMBER: _ClassVar[int]
    ACQUIRE_FIELD_NUMBER: _ClassVar[int]
    RENEW_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    WITHDRAW_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    id: int
    acquire: AcquireResponse
    renew: RenewResponse
    release: ReleaseResponse
    withdraw: WithdrawResponse
    error: OperationError
    def __init__(self, id: _Optional[int] = ..., acquire: _Optional[_Union[AcquireResponse, _Mapping]] = ..., renew: _Optional[_Union[RenewResponse, _Mapping]] = ..., release: _Optional[_Union[ReleaseResponse, _Mapping]] = ..., withdraw: _Optional[_Union[WithdrawResponse, _Mapping]] = ..., error: _Optional[_Union[OperationError, _Mapping]] = ...) -> None: ...

class OperationError(_message.Message):
    __slots__ = ("code", "reason", "message", "outcome_unknown", "retry_delay_ms", "revision", "permanent")
    CODE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    OUTCOME_UNKNOWN_FIELD_NUMBER: _ClassVar[int]
    RETRY_DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    PERMANENT_FIELD_NUMBER: _ClassVar[int]
    code: int
    reason: str
    message: str
    outcome_unknown: bool
    retry_delay_ms: int
    revision: int
    permanent: bool
    def __init__(self, code: _Optional[int] = ..., reason: _Optional[str] = ..., message: _Optional[str] = ..., outcome_unknown: _Optional[bool] = ..., retry_delay_ms: _Optional[int] = ..., revision: _Optional[int] = ..., permanent: _Optional[bool] = ...) -> None: ...
