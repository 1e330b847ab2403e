// Generated from the .proto files by `npm run generate`. Do not edit.
export const OPENAPI: object = {
  openapi: '3.0.3',
  info: {
    title: 'Fencepost',
    version: 'v1',
    description: 'Leases with fencing tokens. A holder must follow the five rules in docs/other-languages.md.',
  },
  servers: [{ url: '/' }],
  security: [{}, { bearer: [] }],
  tags: [
    {
      name: 'ClusterService',
      description:
        'Administers the cluster. It is served on the same port as LeaseService, and every client may call it.',
    },
    {
      name: 'LeaseService',
      description:
        'Grants, renews, releases and inspects leases. Any node accepts any call. A follower forwards the call to the\nleader, and forwards it again if the leader changes.\n\nERRORS. A held domain, a queued request and an ended lease are normal responses, not errors. An error has a\ngRPC status code and these plain-text keys in its trailing metadata:\nfencepost-reason    a stable upper-case name from the table in docs/errors.md, such as NO_LEADER\nfencepost-outcome   "not-done" (the call had no effect) or "unknown" (it may have taken effect; see rule 3)\nretry-delay-ms      how long to wait before a retry; absent if a retry cannot help\nfencepost-permanent "true" if the error lasts until an operator acts; do not retry it, although it has a delay\nThe same information is in grpc-status-details-bin, as google.rpc.ErrorInfo and RetryInfo.\n\nACCESS. A node with an access file needs a client certificate, or the metadata "authorization: Bearer <token>" over\nTLS or loopback. It fails other calls with UNAUTHENTICATED, and calls outside the caller\'s roles with\nPERMISSION_DENIED. One denied lease fails a whole Renew. See docs/operations/access.md.',
    },
  ],
  paths: {
    '/fencepost.v1.ClusterService/GetStatus': {
      post: {
        operationId: 'GetStatus',
        tags: ['ClusterService'],
        description:
          "Returns the receiving node's own view of the cluster, and on request that of every other member. It works without\na leader.",
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/GetStatusRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/GetStatusResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.ClusterService/TransferLeadership': {
      post: {
        operationId: 'TransferLeadership',
        tags: ['ClusterService'],
        description: 'Transfers leadership, and responds once the new leader has applied its first entry.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/TransferLeadershipRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/TransferLeadershipResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.ClusterService/ForceRelease': {
      post: {
        operationId: 'ForceRelease',
        tags: ['ClusterService'],
        description:
          "Ends another holder's lease. The holder may keep working until its safe deadline, and only tokens protect the\nresource in that time.",
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/ForceReleaseRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/ForceReleaseResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.ClusterService/ChangeLimits': {
      post: {
        operationId: 'ChangeLimits',
        tags: ['ClusterService'],
        description:
          "Changes the replicated limits, effective from the revision of the change. A lowered limit rejects only new\nrequests: existing leases are still renewed, and existing waiters are still granted. Safe to repeat. A node's\nconfigured limits apply only at bootstrap, and a node whose configuration differs raises an alarm.",
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/ChangeLimitsRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/ChangeLimitsResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.ClusterService/ChangeSemaphore': {
      post: {
        operationId: 'ChangeSemaphore',
        tags: ['ClusterService'],
        description:
          'Grows a semaphore, or shrinks or deletes an idle one. No later token reaches the fence of a dropped slot, so a stale\nholder of that slot is never rejected: make sure that none is still running.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/ChangeSemaphoreRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/ChangeSemaphoreResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.ClusterService/ListSemaphores': {
      post: {
        operationId: 'ListSemaphores',
        tags: ['ClusterService'],
        description: 'Lists the semaphores, including idle ones, in the byte order of their names.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/ListSemaphoresRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/ListSemaphoresResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.ClusterService/ChangeSchedule': {
      post: {
        operationId: 'ChangeSchedule',
        tags: ['ClusterService'],
        description:
          'Starts or skips a run, or deletes a schedule. After an unknown outcome, look at the schedule before you repeat the call.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/ChangeScheduleRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/ChangeScheduleResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.ClusterService/ChangeMembers': {
      post: {
        operationId: 'ChangeMembers',
        tags: ['ClusterService'],
        description:
          "Changes the membership or a member's address. It performs the steps that are possible now, and waits for at most\na second. If `done` is false, repeat the call to continue. Completed steps are skipped, so repeating is safe, also\non another node or after a leader change.",
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/ChangeMembersRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/ChangeMembersResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.ClusterService/GetStateHash': {
      post: {
        operationId: 'GetStateHash',
        tags: ['ClusterService'],
        description:
          "Returns a hash of the node's state at one revision, for comparing members that run the same version.",
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/GetStateHashRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/GetStateHashResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.ClusterService/GetHistory': {
      post: {
        operationId: 'GetHistory',
        tags: ['ClusterService'],
        description:
          'Returns who holds and who held domains: first the live leases by name, then the ended ones, latest end first. A lease\nthat ends between two pages may appear as both. The receiving node responds from what it has applied, and asks the\nother members for what it lacks. It works without a leader, and needs the same role as Get or List.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/GetHistoryRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/GetHistoryResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/Acquire': {
      post: {
        operationId: 'Acquire',
        tags: ['LeaseService'],
        description:
          "Requests a lease. A request_id takes effect once, however often and on whichever nodes it is retried.\n\nWaiting is a long poll. One call waits for at most min(ttl_ms / 2, 20 s, the call's deadline minus 250 ms)\nand then returns `queued`. Call again with the same request_id until the lease is granted or wait_ms has\npassed (WAIT_OVER). A request that has had no open call for 5 s leaves the queue and is never granted.\nAmong hundreds of waiters it gets more time; see Queued.slack_ms. A repeated call on a Pipeline stream may then\nalso wait beyond ttl_ms / 2. If its grant comes that late, it returns `queued`, and the next call gets the grant.\n\nA request with a lifeline may take up to 6 s beyond its wait_ms, if the holder's crash grace ends in that time.\nIf the call's deadline is shorter, it gets OVERLOADED early enough for a retry.\n\nThe leader confirms the lease for every `granted` response, including a repeated one, so rule 1 applies.",
        parameters: [{ $ref: '#/components/parameters/Timeout' }, { $ref: '#/components/parameters/Wait' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/AcquireRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/AcquireResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/Renew': {
      post: {
        operationId: 'Renew',
        tags: ['LeaseService'],
        description:
          'Renews 1 to 1 000 leases on any domains. A timely renewal needs no disk write. The results are in request\norder, and an ended lease does not affect the others.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/RenewRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/RenewResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/Release': {
      post: {
        operationId: 'Release',
        tags: ['LeaseService'],
        description:
          'Ends a lease and grants the domain to the next waiter at once. It ends only the lease named by (domain, token),\nso a late or repeated Release is harmless. If the lease was acquired with a certificate or a bearer token,\na Release from another principal is rejected with REQUEST_ID_REUSED.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/ReleaseRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/ReleaseResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/Withdraw': {
      post: {
        operationId: 'Withdraw',
        tags: ['LeaseService'],
        description:
          'Undoes an Acquire whose outcome is unknown. It removes the request from the queue or ends its lease, and a\nlater Acquire with this request_id has no effect.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/WithdrawRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/WithdrawResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/Verify': {
      post: {
        operationId: 'Verify',
        tags: ['LeaseService'],
        description:
          'Checks whether a token is the current one of its domain. Use it for diagnosis or to reject work early. It does\nnot replace the check at the resource, because the response may be out of date by the time you act on it.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/VerifyRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/VerifyResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/Get': {
      post: {
        operationId: 'Get',
        tags: ['LeaseService'],
        description:
          'Returns the lease and the waiters of one domain. A domain without either is not stored and is returned\nempty, which is not an error.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/GetRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/GetResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/List': {
      post: {
        operationId: 'List',
        tags: ['LeaseService'],
        description:
          'Lists the domains under a prefix that are held, in cool-down or have waiters, in byte order and in pages. The\npages do not form one snapshot; each has its own revision.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/ListRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/ListResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/ListSchedules': {
      post: {
        operationId: 'ListSchedules',
        tags: ['LeaseService'],
        description:
          'Lists the schedules with the state of their runs, in the byte order of their domains. It needs the same role as List.',
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/ListSchedulesRequest' } } },
        },
        responses: {
          '200': {
            description: 'The call succeeded.',
            content: { 'application/json': { schema: { $ref: '#/components/schemas/ListSchedulesResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/Watch': {
      post: {
        operationId: 'Watch',
        tags: ['LeaseService'],
        description:
          "Streams the changes under a prefix from a given revision, each once and in order. Any node serves a watch from\nits applied state. The stream ends with UNAVAILABLE if the node has had no leader for an election timeout; then\nwatch on another node from the last revision + 1. Set no deadline, or resume in the same way after it. Read the\nstream continuously or give it its own connection, because unread messages delay the connection's other calls.",
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/WatchRequest' } } },
        },
        responses: {
          '200': {
            description: 'One message for each line. If the stream fails, its last line has an `error`.',
            content: { 'application/x-ndjson': { schema: { $ref: '#/components/schemas/WatchResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
    '/fencepost.v1.LeaseService/Lifeline': {
      post: {
        operationId: 'Lifeline',
        tags: ['LeaseService'],
        description:
          "An idle stream whose end shows that the client has died; see AcquireRequest.crash_grace_ms. Keep it open on a\nconnection of its own, without a deadline, while you hold or await such a lease. The node sends a message when\nthe leader knows the lifeline, and then every 10 s.\n\nAny close from the client's side looks like a death. After such a break, open the next lifeline within the grace,\nwith `resumed`. A Renew also saves the leases, from 100 ms after the break on. An error with a fencepost-reason\nendangers no lease.\n\nNever close a silent stream. Open the next one beside it, and do the same at a GOAWAY. Close the old stream after\nthe first message of the new one.",
        parameters: [{ $ref: '#/components/parameters/Timeout' }],
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/LifelineRequest' } } },
        },
        responses: {
          '200': {
            description: 'One message for each line. If the stream fails, its last line has an `error`.',
            content: { 'application/x-ndjson': { schema: { $ref: '#/components/schemas/LifelineResponse' } } },
          },
          '4XX': { $ref: '#/components/responses/Error' },
          '5XX': { $ref: '#/components/responses/Error' },
        },
      },
    },
  },
  components: {
    schemas: {
      ConnectError: {
        type: 'object',
        description: 'An error of the Connect protocol.',
        required: ['code', 'message'],
        properties: {
          code: { type: 'string', description: 'The name of the gRPC status code, such as invalid_argument.' },
          message: { type: 'string' },
          details: { type: 'array', items: { type: 'object' } },
        },
      },
      GetStatusRequest: {
        description: 'The request of GetStatus.',
        type: 'object',
        properties: {
          allMembers: {
            description:
              "Also asks the other members for their status, over the peer connections. A member that does not respond delays the\nresponse by two seconds, or by half of the call's remaining time if that is less.",
            type: 'boolean',
          },
          includeWarnings: {
            description: 'Has no effect, except that a node of 0.8.0 returns the warnings only with it.',
            type: 'boolean',
          },
          includeInitRun: {
            description: 'Has no effect, except that a node of 0.8.0 returns init_run only with it.',
            type: 'boolean',
          },
          includeLimitChecks: {
            description: 'Has no effect, except that a node of 0.8.0 returns the limit_checks only with it.',
            type: 'boolean',
          },
          includeStopping: {
            description: 'Has no effect, except that a node of 0.8.0 returns stopping only with it.',
            type: 'boolean',
          },
          includeGrantFreeze: {
            description: 'Has no effect, except that a node of 0.8.0 returns grant_freeze_left_ms only with it.',
            type: 'boolean',
          },
          includeVerdicts: {
            description:
              'Has no effect, except that a node of 0.8.0 returns the condition and the reason of each member only with it.',
            type: 'boolean',
          },
          includeBackups: {
            description: 'Has no effect, except that a node of 0.8.0 returns without_backup_ms only with it.',
            type: 'boolean',
          },
        },
        additionalProperties: false,
      },
      GetStatusResponse: {
        description: "One node's view of itself and of the cluster.",
        type: 'object',
        properties: {
          cluster: { description: "The cluster's name.", type: 'string' },
          incarnation: { description: "The cluster's incarnation, which is new at each bootstrap.", type: 'string' },
          nodeId: { description: "This node's id.", type: 'string' },
          leaderId: { description: "The leader's node id, or empty if this node knows no leader.", type: 'string' },
          role: { description: "This node's Raft role.", allOf: [{ $ref: '#/components/schemas/Role' }] },
          term: { description: 'The Raft term.', type: 'string', pattern: '^-?[0-9]+$' },
          base: {
            description: 'The first revision of this incarnation is base + 1.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          lastRevision: {
            description: "The revision of this node's last log entry, which may not be on disk yet.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          durableRevision: {
            description: "The revision up to which this node's log is on disk.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          committedRevision: {
            description: 'The highest revision that this node knows to be committed.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          appliedRevision: {
            description: 'The highest revision that this node has applied.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          members: {
            description: 'All members. Only the leader reports their lag and reachability.',
            type: 'array',
            items: { $ref: '#/components/schemas/Member' },
          },
          alarms: {
            description:
              "The node's current problems, one line each, with the next step. Empty if the node is healthy.",
            type: 'array',
            items: { type: 'string' },
          },
          version: { description: 'The version of Fencepost that the node runs.', type: 'string' },
          limits: {
            description:
              'The limits at applied_revision. Unset until the node has bootstrapped or joined a cluster. It has only the prefix\nquotas that apply to a domain which the caller may read.',
            allOf: [{ $ref: '#/components/schemas/Limits' }],
          },
          peers: {
            description: 'One entry for each other member if all_members was set.',
            type: 'array',
            items: { $ref: '#/components/schemas/PeerStatus' },
          },
          clusterVersion: {
            description: 'The cluster version at applied_revision. 0 if the node has not joined a cluster.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          maxClusterVersion: {
            description: 'The highest cluster version that this node allows. 0 whenever cluster_version is.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          accessDigest: {
            description:
              'A digest of the principals, tokens and roles that this node enforces, or "none" if it has no access file. The\nfile\'s format, order and comments do not count.',
            type: 'string',
          },
          caller: {
            description: 'The sender of this call. Unset within peers, and if the node has no access file.',
            allOf: [{ $ref: '#/components/schemas/Caller' }],
          },
          warnings: {
            description: "The node's warnings.",
            type: 'array',
            items: { $ref: '#/components/schemas/Warning' },
          },
          initRun: {
            description:
              'The id of the run of `fencepost deploy` that wrote the folder of the node\'s configuration file, or "none". Empty if\nthe node has no such file.',
            type: 'string',
          },
          limitChecks: {
            description:
              "One entry for each limit in the node's setting monitoredDomains. It has only the\ndomains that the caller may read. A node returns none while it is not ready.",
            type: 'array',
            items: { $ref: '#/components/schemas/LimitCheck' },
          },
          stopping: {
            description: 'True if the node is shutting down, although it may still serve calls and vote.',
            type: 'boolean',
          },
          grantFreezeLeftMs: {
            description:
              "The remaining time of the grant freeze by this node's count, and at least 1 until the freeze has ended. Only the\nleader's count decides the end.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          withoutBackupMs: {
            description:
              'The time for which this node has sent no backup, once it has missed two that `fencepost deploy` has scheduled. Another\nnode may have sent them. Otherwise 0.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
      },
      TransferLeadershipRequest: {
        description: 'The request of TransferLeadership.',
        type: 'object',
        properties: {
          toNodeId: { description: 'The new leader. Empty selects the most up-to-date voter.', type: 'string' },
        },
        additionalProperties: false,
      },
      TransferLeadershipResponse: {
        description: 'The response of TransferLeadership.',
        type: 'object',
        properties: { leaderId: { description: "The new leader's node id.", type: 'string' } },
      },
      ForceReleaseRequest: {
        description: 'The request of ForceRelease.',
        type: 'object',
        properties: {
          domain: { description: "The lease's domain.", type: 'string' },
          token: {
            description:
              "The lease's token. It prevents ending a newer lease that was granted after the operator looked.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          note: { description: 'A note for the audit log and for the holder, 1 to 500 bytes.', type: 'string' },
          coolDown: {
            description:
              "Ends the domain's cool-down instead of a lease. That includes the rest of an ended lease's minimum hold. `token` is\nthen the header's revision of a Get that showed the cool-down, and a cool-down that began later is kept.",
            type: 'boolean',
          },
        },
        additionalProperties: false,
      },
      ForceReleaseResponse: {
        description: 'The response of ForceRelease.',
        type: 'object',
        properties: {
          released: { description: 'True if the call ended the lease or the cool-down.', type: 'boolean' },
          currentToken: {
            description: "If released is false, the token of the domain's current lease, or 0 if there is none.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
      },
      ChangeLimitsRequest: {
        description: 'The limits to change. Unset fields keep their values. At least one field must be set.',
        type: 'object',
        properties: {
          queueLimit: {
            description: 'The maximum number of waiters for one domain or semaphore, from 0 to 1 000 000 000.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          leasesPerPrincipal: {
            description: 'The maximum number of leases plus waiters of one principal, from 1 to 1 000 000 000.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          waitersPerPrincipal: {
            description: 'The maximum number of waiters of one principal, from 0 to 1 000 000 000.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          prefixQuotas: {
            description: 'Replaces all prefix quotas. An empty list removes them.',
            allOf: [{ $ref: '#/components/schemas/PrefixQuotas' }],
          },
          setQuota: {
            description: 'Adds or replaces the quota of one prefix, and keeps the others. No other field may be set.',
            allOf: [{ $ref: '#/components/schemas/PrefixQuota' }],
          },
          removeQuota: {
            description:
              'Removes the quota of this prefix, if it has one, and keeps the others. No other field may be set.',
            type: 'string',
          },
        },
        additionalProperties: false,
      },
      ChangeLimitsResponse: {
        description: 'The response of ChangeLimits.',
        type: 'object',
        properties: {
          before: { description: 'The limits before the change.', allOf: [{ $ref: '#/components/schemas/Limits' }] },
          after: { description: 'The limits after the change.', allOf: [{ $ref: '#/components/schemas/Limits' }] },
        },
      },
      ChangeSemaphoreRequest: {
        description: 'The request of ChangeSemaphore.',
        type: 'object',
        properties: {
          name: { description: 'The semaphore\'s name, without "#n".', type: 'string' },
          action: { description: 'The kind of change.', allOf: [{ $ref: '#/components/schemas/SemaphoreAction' }] },
          slots: {
            description: 'The new number of slots, from 2 to 1 000. It must be 0 for a deletion.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
        additionalProperties: false,
      },
      ChangeSemaphoreResponse: {
        description: 'The response of ChangeSemaphore.',
        type: 'object',
        properties: {
          outcome: {
            description: 'Whether the change was made.',
            allOf: [{ $ref: '#/components/schemas/SemaphoreOutcome' }],
          },
          before: {
            description: 'The semaphore before the change. Unset if the name is not a semaphore.',
            allOf: [{ $ref: '#/components/schemas/Semaphore' }],
          },
        },
      },
      ListSemaphoresRequest: {
        description: 'The request of ListSemaphores.',
        type: 'object',
        properties: {
          prefix: { description: 'A prefix, compared as bytes. Empty matches all semaphores.', type: 'string' },
          pageToken: { description: "The previous page's next_page_token. Empty for the first page.", type: 'string' },
        },
        additionalProperties: false,
      },
      ListSemaphoresResponse: {
        description: 'The response of ListSemaphores.',
        type: 'object',
        properties: {
          semaphores: {
            description: 'At most 1 000 semaphores.',
            type: 'array',
            items: { $ref: '#/components/schemas/Semaphore' },
          },
          nextPageToken: { description: 'The page_token for the next page. Empty on the last page.', type: 'string' },
        },
      },
      ChangeScheduleRequest: {
        description: 'The request of ChangeSchedule.',
        type: 'object',
        properties: {
          domain: { description: "The schedule's domain.", type: 'string' },
          action: { description: 'The kind of change.', allOf: [{ $ref: '#/components/schemas/ScheduleAction' }] },
          note: { description: 'The reason, for the audit log: 1 to 500 bytes. TRIGGER needs none.', type: 'string' },
          dueAtUnixMs: {
            description:
              'For TRIGGER and SKIP: the due time of the run that the caller means, or 0 for whichever is the oldest.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
        additionalProperties: false,
      },
      ChangeScheduleResponse: {
        description: 'The response of ChangeSchedule.',
        type: 'object',
        properties: {
          outcome: {
            description: 'Whether the change was made.',
            allOf: [{ $ref: '#/components/schemas/ScheduleOutcome' }],
          },
          dueAtUnixMs: {
            description: 'For TRIGGER and SKIP: the due time of the run, in Unix milliseconds.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
      },
      ChangeMembersRequest: {
        description: 'The request of ChangeMembers.',
        type: 'object',
        properties: {
          add: {
            description:
              'Adds a learner, which replicates the log but does not vote. At most one of add, promote, remove, replace, setAddress is set.',
            allOf: [{ $ref: '#/components/schemas/AddMember' }],
          },
          promote: {
            description:
              'Promotes a learner to a voter once it has caught up. At most one of add, promote, remove, replace, setAddress is set.',
            allOf: [{ $ref: '#/components/schemas/PromoteMember' }],
          },
          remove: {
            description:
              'Removes a member. It also succeeds if there is no such member. At most one of add, promote, remove, replace, setAddress is set.',
            allOf: [{ $ref: '#/components/schemas/RemoveMember' }],
          },
          replace: {
            description:
              "Replaces a member's lost data directory with an empty one. At most one of add, promote, remove, replace, setAddress is set.",
            allOf: [{ $ref: '#/components/schemas/ReplaceMember' }],
          },
          setAddress: {
            description:
              "Changes a member's peer address. At most one of add, promote, remove, replace, setAddress is set.",
            allOf: [{ $ref: '#/components/schemas/SetMemberAddress' }],
          },
          force: {
            description:
              'Applies the change even if the leader would then hear from fewer than a majority of the voters, or if the member\ndoes not respond at its new address. The cluster may be unavailable until those members are back.',
            type: 'boolean',
          },
        },
        additionalProperties: false,
      },
      ChangeMembersResponse: {
        description: 'The progress of a membership change.',
        type: 'object',
        properties: {
          done: {
            description: 'Whether the change is complete. If it is false, repeat the call to continue.',
            type: 'boolean',
          },
          progress: {
            description:
              'One human-readable line on the last completed step, or on the condition that the change waits for.',
            type: 'string',
          },
          members: {
            description: 'All members, as the leader sees them.',
            type: 'array',
            items: { $ref: '#/components/schemas/Member' },
          },
        },
      },
      GetStateHashRequest: {
        description: 'The request of GetStateHash.',
        type: 'object',
        properties: {},
        additionalProperties: false,
      },
      GetStateHashResponse: {
        description: 'The response of GetStateHash.',
        type: 'object',
        properties: {
          nodeId: { description: 'The node whose state was hashed.', type: 'string' },
          revision: { description: 'The revision of the hashed state.', type: 'string', pattern: '^-?[0-9]+$' },
          hash: { description: 'The hash.', type: 'string', format: 'byte' },
        },
      },
      GetHistoryRequest: {
        description: 'The request of GetHistory. A tenure must match every field that is set.',
        type: 'object',
        properties: {
          domain: {
            description: 'A name with its slots and shares, or one "name#k". It excludes `prefix`.',
            type: 'string',
          },
          prefix: {
            description: 'A prefix of at most 255 bytes, compared as bytes. Empty matches all domains.',
            type: 'string',
          },
          sinceUnixMs: {
            description: 'Leaves out the tenures that ended before this time, in Unix milliseconds.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          untilUnixMs: {
            description: 'Leaves out the tenures that began after this time. Set both times to ask about one moment.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          token: { description: "Matches a tenure's token or shared_token.", type: 'string', pattern: '^-?[0-9]+$' },
          pageSize: {
            description:
              'The maximum number of tenures, from 1 to 1 000; 0 means 100. The work for a page is bounded, so a page may be short\nor empty. Only an empty next_page_token marks the last page.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          pageToken: {
            description: "The previous page's next_page_token, from any node. Empty for the first page.",
            type: 'string',
          },
        },
        additionalProperties: false,
      },
      GetHistoryResponse: {
        description: 'A page of history.',
        type: 'object',
        properties: {
          tenures: {
            description: 'The matching tenures.',
            type: 'array',
            items: { $ref: '#/components/schemas/Tenure' },
          },
          gaps: {
            description: 'The periods of this page from which matching tenures may be missing, latest first.',
            type: 'array',
            items: { $ref: '#/components/schemas/HistoryGap' },
          },
          nextPageToken: { description: 'The page_token for the next page. Empty on the last page.', type: 'string' },
        },
      },
      AcquireRequest: {
        description: 'The request of Acquire.',
        type: 'object',
        properties: {
          domain: {
            description:
              'The domain to lease; see LeaseRef.domain for the syntax. For a semaphore, the name without "#n".',
            type: 'string',
          },
          requestId: {
            description:
              'A UUID string. Use a new one for each attempt to acquire, and never share it with another process. If it is\nempty, the node generates and returns one, but a call whose response is lost then cannot be retried. Reusing an\nid with different contents is rejected (INVALID_ARGUMENT, REQUEST_ID_REUSED).',
            type: 'string',
          },
          holder: {
            description: 'The holder\'s name for operators, 1 to 255 bytes, such as "billing-7f9c/pid-12".',
            type: 'string',
          },
          ttlMs: {
            description:
              "The TTL, from the cluster's minimum (three times its maximum election timeout) to 86 400 000. 0 selects the\ncluster's default of 15 000.",
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          waitMs: {
            description:
              'The total time to wait in the queue, over all calls with this request_id. 0 means do not queue.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          metadata: {
            description: 'Labels for operators. Keys and values may total 4 096 bytes.',
            type: 'object',
            additionalProperties: { type: 'string' },
          },
          coolDownMs: {
            description:
              'How long the domain stays unavailable after this lease EXPIRES, from 0 to 600 000. It does not apply\nafter a release. Use it for resources that cannot check tokens.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          slots: {
            description:
              '0 or 1 requests an exclusive lease. n > 1 requests any slot of a semaphore with n slots, "domain#0" to\n"domain#(n-1)". Tokens are ordered per slot. The first acquire of a semaphore sets n. Only\nClusterService.ChangeSemaphore changes it. After growth, the earlier n stays valid and may get any slot.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          seenRevision: {
            description:
              'The highest header.revision that the client had seen when it created request_id, or 0 if unknown. Keep it the\nsame in every retry. It lets the cluster reject an arbitrarily late copy (REQUEST_TOO_OLD) instead of granting\nthe request a second time. A new token is always higher; a leader that has not reached it returns NODE_BEHIND.\nA reader that joins other readers gets their token, which may be lower.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          minHoldMs: {
            description:
              'If the lease is released or expires within this time of its grant, the domain is in cool-down for the remainder.\nFrom 0 to 86 400 000. Withdraw a grant whose min_hold_ms differs.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          shared: {
            description:
              'Requests a shared lease: up to 1 000 readers hold the domain together, and exclude every exclusive lease. A reader\nwaits behind an earlier exclusive request. The domain has at most 247 bytes, and slots, cool_down_ms and\nmin_hold_ms must be unset. Withdraw a grant that has no `share`.',
            type: 'boolean',
          },
          waitForever: {
            description:
              'Keeps a queued request in its position beyond wait_ms, for as long as its client keeps calling. Set it in every\ncall, with the highest wait_ms.',
            type: 'boolean',
          },
          crashGraceMs: {
            description:
              'Lets the lease expire this long after its lifeline was closed, from 1 000 to 600 000, or 0 for never. Use it only\nwith a guard, and above the restart time of a sidecar: a live holder may lose the lease before its safe deadline.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          lifelineId: {
            description: "The id of the client's Lifeline. It is set exactly if crash_grace_ms is.",
            type: 'string',
          },
          schedule: {
            description:
              'Waits for the next run of this schedule. It needs wait_ms; slots, shared and min_hold_ms must be unset. Withdraw a\ngrant that has no `run`. A domain with a schedule rejects every Acquire without one (INVALID_REQUEST).',
            allOf: [{ $ref: '#/components/schemas/ScheduleSpec' }],
          },
        },
        additionalProperties: false,
      },
      AcquireResponse: {
        description: 'The response of Acquire.',
        type: 'object',
        properties: {
          header: {
            description: 'The responding node and its revision.',
            allOf: [{ $ref: '#/components/schemas/ResponseHeader' }],
          },
          requestId: {
            description: 'The request_id of the request, or the one that the node generated.',
            type: 'string',
          },
          granted: {
            description:
              'The caller holds the lease. Rule 1 gives its safe deadline. At most one of granted, queued, notGranted, ended is set.',
            allOf: [{ $ref: '#/components/schemas/Lease' }],
          },
          queued: {
            description:
              'The request is waiting. Call again with the same request_id. At most one of granted, queued, notGranted, ended is set.',
            allOf: [{ $ref: '#/components/schemas/Queued' }],
          },
          notGranted: {
            description:
              'The request was neither granted nor queued. At most one of granted, queued, notGranted, ended is set.',
            allOf: [{ $ref: '#/components/schemas/NotGranted' }],
          },
          ended: {
            description:
              'The request has already ended: its lease ended, it was withdrawn, or it left the queue. To try again, use a\nnew request_id. At most one of granted, queued, notGranted, ended is set.',
            allOf: [{ $ref: '#/components/schemas/Ended' }],
          },
        },
      },
      RenewRequest: {
        description: 'The request of Renew.',
        type: 'object',
        properties: {
          leases: {
            description: '1 to 1 000 leases.',
            type: 'array',
            items: { $ref: '#/components/schemas/LeaseRef' },
          },
        },
        additionalProperties: false,
      },
      RenewResponse: {
        description: 'The response of Renew.',
        type: 'object',
        properties: {
          header: {
            description: 'The responding node and its revision.',
            allOf: [{ $ref: '#/components/schemas/ResponseHeader' }],
          },
          results: {
            description: 'One result for each requested lease, in request order.',
            type: 'array',
            items: { $ref: '#/components/schemas/RenewResult' },
          },
        },
      },
      ReleaseRequest: {
        description:
          "The request of Release. It has no field for an error's text, because such a text may contain secrets.",
        type: 'object',
        properties: {
          lease: { description: 'The lease to end.', allOf: [{ $ref: '#/components/schemas/LeaseRef' }] },
          outcome: {
            description: 'Recorded in the history. An unknown number counts as FAILED.',
            allOf: [{ $ref: '#/components/schemas/WorkOutcome' }],
          },
          exitCode: {
            description: "Only with FAILED: the exit code of the work's process, or 0 for none.",
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          signal: {
            description:
              'Only with FAILED, and without exit_code: the signal that ended that process, as "SIG" and 1 to 12 of [A-Z0-9+-].',
            type: 'string',
          },
        },
        additionalProperties: false,
      },
      ReleaseResponse: {
        description: 'The response of Release.',
        type: 'object',
        properties: {
          header: {
            description: 'The responding node and its revision.',
            allOf: [{ $ref: '#/components/schemas/ResponseHeader' }],
          },
          released: {
            description: 'True if this request, or an earlier copy of it, ended the lease.',
            type: 'boolean',
          },
          ended: {
            description: 'How the lease had already ended, if released is false.',
            allOf: [{ $ref: '#/components/schemas/Ended' }],
          },
        },
      },
      WithdrawRequest: {
        description: 'The request of Withdraw.',
        type: 'object',
        properties: {
          domain: { description: "The Acquire's domain.", type: 'string' },
          requestId: { description: "The Acquire's request_id.", type: 'string' },
        },
        additionalProperties: false,
      },
      WithdrawResponse: {
        description:
          'The response of Withdraw. It has no outcome, because afterwards the request never holds a lease or a queue position.',
        type: 'object',
        properties: {
          header: {
            description: 'The responding node and its revision.',
            allOf: [{ $ref: '#/components/schemas/ResponseHeader' }],
          },
        },
      },
      VerifyRequest: {
        description: 'The request of Verify.',
        type: 'object',
        properties: {
          lease: { description: 'The domain and token to check.', allOf: [{ $ref: '#/components/schemas/LeaseRef' }] },
          freshness: {
            description: 'The consistency of the read.',
            allOf: [{ $ref: '#/components/schemas/Freshness' }],
          },
        },
        additionalProperties: false,
      },
      VerifyResponse: {
        description: 'The response of Verify.',
        type: 'object',
        properties: {
          header: {
            description: 'The responding node and its revision.',
            allOf: [{ $ref: '#/components/schemas/ResponseHeader' }],
          },
          current: {
            description: "The domain's live lease has this token. At most one of current, ended is set.",
            allOf: [{ $ref: '#/components/schemas/Live' }],
          },
          ended: {
            description: 'The token is not current. At most one of current, ended is set.',
            allOf: [{ $ref: '#/components/schemas/Ended' }],
          },
        },
      },
      GetRequest: {
        description: 'The request of Get.',
        type: 'object',
        properties: {
          domain: { description: "The domain's name.", type: 'string' },
          freshness: {
            description: 'The consistency of the read.',
            allOf: [{ $ref: '#/components/schemas/Freshness' }],
          },
        },
        additionalProperties: false,
      },
      GetResponse: {
        description: 'The response of Get.',
        type: 'object',
        properties: {
          header: {
            description: 'The responding node and its revision.',
            allOf: [{ $ref: '#/components/schemas/ResponseHeader' }],
          },
          domain: { description: "The domain's state.", allOf: [{ $ref: '#/components/schemas/Domain' }] },
        },
      },
      ListRequest: {
        description: 'The request of List.',
        type: 'object',
        properties: {
          prefix: { description: 'A prefix, compared as bytes. Empty matches all domains.', type: 'string' },
          pageSize: {
            description:
              'The maximum number of domains, from 1 to 1 000; 0 means 100. A page also ends at 1 MiB, so only an empty\nnext_page_token marks the last page.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          pageToken: { description: "The previous page's next_page_token. Empty for the first page.", type: 'string' },
          freshness: {
            description: 'The consistency of the read.',
            allOf: [{ $ref: '#/components/schemas/Freshness' }],
          },
          query: {
            description: 'Filters and sorts the domains, and adds their details even if it is empty.',
            allOf: [{ $ref: '#/components/schemas/ListQuery' }],
          },
        },
        additionalProperties: false,
      },
      ListResponse: {
        description: 'A page of domains.',
        type: 'object',
        properties: {
          header: {
            description: 'The responding node and its revision.',
            allOf: [{ $ref: '#/components/schemas/ResponseHeader' }],
          },
          domains: {
            description: "The domains in byte order of their names or in the query's order, without their waiters.",
            type: 'array',
            items: { $ref: '#/components/schemas/Domain' },
          },
          nextPageToken: { description: 'The page_token for the next page. Empty on the last page.', type: 'string' },
          scan: {
            description: "Set exactly if the request's query was applied.",
            allOf: [{ $ref: '#/components/schemas/ListScan' }],
          },
        },
      },
      ListSchedulesRequest: {
        description: 'The request of ListSchedules.',
        type: 'object',
        properties: {
          prefix: { description: 'A prefix, compared as bytes. Empty matches all schedules.', type: 'string' },
          pageToken: { description: "The previous page's next_page_token. Empty for the first page.", type: 'string' },
          exact: {
            description:
              'If set, only the schedule of the domain `prefix` is returned. A role for that one domain is then enough.',
            type: 'boolean',
          },
        },
        additionalProperties: false,
      },
      ListSchedulesResponse: {
        description: 'The response of ListSchedules.',
        type: 'object',
        properties: {
          schedules: {
            description: 'At most 200 schedules.',
            type: 'array',
            items: { $ref: '#/components/schemas/Schedule' },
          },
          nextPageToken: { description: 'The page_token for the next page. Empty on the last page.', type: 'string' },
        },
      },
      WatchRequest: {
        description: 'The request of Watch.',
        type: 'object',
        properties: {
          prefix: {
            description: 'A prefix of at most 255 bytes, compared as bytes. Empty matches all domains.',
            type: 'string',
          },
          startRevision: {
            description:
              'The first revision to report, such as the revision of a List + 1. 0 means from now on. A node that is behind this\nrevision waits up to 10 s to catch up, and then fails with NODE_BEHIND.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
        additionalProperties: false,
      },
      WatchResponse: {
        description: 'One message of a watch.',
        type: 'object',
        properties: {
          header: {
            description: 'The responding node and its revision.',
            allOf: [{ $ref: '#/components/schemas/ResponseHeader' }],
          },
          events: {
            description:
              'All changes of one or more revisions, complete up to header.revision. A revision with more than 1 MiB of\nchanges spans several messages, and all but the last have a header.revision below it. At most one of events, progress, compacted is set.',
            allOf: [{ $ref: '#/components/schemas/WatchEvents' }],
          },
          progress: {
            description:
              'There are no further changes up to header.revision. An idle watch gets this at its start and at least every 10 s. At most one of events, progress, compacted is set.',
            allOf: [{ $ref: '#/components/schemas/WatchProgress' }],
          },
          compacted: {
            description:
              'The requested changes are no longer retained. Call List, then watch from its revision + 1. Ends the stream. At most one of events, progress, compacted is set.',
            allOf: [{ $ref: '#/components/schemas/WatchCompacted' }],
          },
        },
      },
      LifelineRequest: {
        description: 'The request of Lifeline.',
        type: 'object',
        properties: {
          id: {
            description:
              'A random UUID string. Keep it secret, and never share it with another process. It is bound to the principal.',
            type: 'string',
          },
          number: {
            description:
              'The number of this attempt with this id, from 1. Only the close of the highest number counts.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          route: {
            description:
              'A name of 1 to 255 bytes that is equal for clients behind the same proxies. The grace runs only while another\nlifeline has this route and holder role. The bundled clients send the SHA-256, in lower-case hex, of their sorted\nhost:port endpoints joined by commas.',
            type: 'string',
          },
          resumed: {
            description:
              "Whether an attempt has ended without a node's error, fallen silent or got a GOAWAY since this id's last message.\nIt saves the route's leases.",
            type: 'boolean',
          },
        },
        additionalProperties: false,
      },
      LifelineResponse: {
        description: 'One message of a lifeline.',
        type: 'object',
        properties: {
          header: {
            description: 'The responding node. The revision and the leader are those at the start of the stream.',
            allOf: [{ $ref: '#/components/schemas/ResponseHeader' }],
          },
        },
      },
      Role: {
        description: "A node's Raft role.",
        type: 'string',
        enum: ['ROLE_UNSPECIFIED', 'ROLE_FOLLOWER', 'ROLE_CANDIDATE', 'ROLE_LEADER', 'ROLE_STOPPED'],
        'x-enum-descriptions': [
          'A role that only a newer server knows.',
          'The node is a follower.',
          'The node is requesting votes or pre-votes.',
          'The node is the leader.',
          'The node has not joined a cluster, was rejected by it, or has stopped itself.',
        ],
      },
      Member: {
        description: 'A member of the cluster.',
        type: 'object',
        properties: {
          nodeId: { description: "The member's node id.", type: 'string' },
          peerAddress: { description: 'The host:port at which the other members reach this one.', type: 'string' },
          voter: { description: 'True for a voter, false for a learner.', type: 'boolean' },
          reachable: { description: 'Whether the leader hears from this member.', type: 'boolean' },
          lag: {
            description: 'The number of log entries that the member lacks.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          directoryId: { description: "The id of the member's data directory.", type: 'string' },
          condition: {
            description:
              'The verdict on the member, from several seconds of evidence: "working", "unproven", "catching_up", "silent",\n"unsteady", "no_large_messages", "stuck", "full_disk", "slow_disk", "damaged_disk" or "no_descriptors". The leader has one for\nevery member, and a follower only for a member to which its own path fails. Otherwise empty.',
            type: 'string',
          },
          reason: {
            description: 'One line with the cause and the next step. Empty if the condition is "working" or empty.',
            type: 'string',
          },
          evidenceAgeMs: {
            description:
              'The leader has seen the member sync a write within this many milliseconds. Unset if the member takes no such test, or\nif the responding node does not lead.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
      },
      Limits: {
        description: 'The replicated limits, which all members share.',
        type: 'object',
        properties: {
          queueLimit: {
            description: 'The maximum number of waiters for one domain or semaphore.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          leasesPerPrincipal: {
            description: 'The maximum number of leases plus waiters of one principal.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          waitersPerPrincipal: {
            description: 'The maximum number of waiters of one principal.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          prefixQuotas: {
            description: 'The prefix quotas.',
            type: 'array',
            items: { $ref: '#/components/schemas/PrefixQuota' },
          },
        },
      },
      PeerStatus: {
        description: 'The status of another member, as the receiving node obtained it. Either status or error is set.',
        type: 'object',
        properties: {
          nodeId: { description: "The member's node id.", type: 'string' },
          status: {
            description: "The member's own view. Its peers are empty.",
            allOf: [{ $ref: '#/components/schemas/GetStatusResponse' }],
          },
          error: {
            description: 'The reason why the member gave no status, such as a refused connection.',
            type: 'string',
          },
          unsupported: { description: 'Always false.', type: 'boolean' },
        },
      },
      Caller: {
        description: "The sender of a call, as the receiving node's access file describes it.",
        type: 'object',
        properties: {
          principal: { description: 'The principal: a certificate subject, or "token:" and a name.', type: 'string' },
          readablePrefixes: {
            description:
              'The prefixes that it may list and watch, sorted. None starts with another. The empty prefix matches all domains.',
            type: 'array',
            items: { type: 'string' },
          },
          warnings: {
            description:
              "One line for each of its bearer tokens that expires within 14 days or has expired. An operator gets everyone's.",
            type: 'array',
            items: { type: 'string' },
          },
        },
      },
      Warning: {
        description: "A risk that needs an operator's attention. Unlike an alarm, it leaves the node healthy.",
        type: 'object',
        properties: {
          message: { description: 'One line, with the next step.', type: 'string' },
          principal: {
            description:
              'The principal that the warning concerns, if any. With an access file, only it and the operators get the warning.',
            type: 'string',
          },
        },
      },
      LimitCheck: {
        description: 'One limit of a monitored domain, compared with the present.',
        type: 'object',
        properties: {
          domain: { description: 'The domain or semaphore.', type: 'string' },
          limit: {
            description:
              '"every", "hold" or "vacancy". The leader also reports up to 100 schedules that are "late", "failing" or "suspended".',
            type: 'string',
          },
          limitMs: { description: 'The configured limit.', type: 'string', pattern: '^-?[0-9]+$' },
          ageMs: {
            description:
              'The time since the last grant, or the length of the hold or vacancy. After a gap in the history, a lower bound.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          verdict: {
            description:
              '"met", "exceeded", "unknown" if a gap in the history or a time in the future hides the last run, or "pending" while\nthe node searches for it.',
            type: 'string',
          },
        },
      },
      PrefixQuotas: {
        description: 'A list of prefix quotas.',
        type: 'object',
        properties: {
          quotas: {
            description: 'At most 100 quotas, with distinct prefixes.',
            type: 'array',
            items: { $ref: '#/components/schemas/PrefixQuota' },
          },
        },
      },
      PrefixQuota: {
        description:
          'A limit on all principals together under a prefix. A domain counts against every prefix that it starts with.',
        type: 'object',
        properties: {
          prefix: { description: 'The prefix, compared as bytes. Empty matches all domains.', type: 'string' },
          leases: {
            description: 'The maximum number of leases, from 0 to 1 000 000 000.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          waiters: {
            description: 'The maximum number of waiters, from 0 to 1 000 000 000.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
      },
      SemaphoreAction: {
        description: 'The kind of change to a semaphore.',
        type: 'string',
        enum: [
          'SEMAPHORE_ACTION_UNSPECIFIED',
          'SEMAPHORE_ACTION_GROW',
          'SEMAPHORE_ACTION_SHRINK',
          'SEMAPHORE_ACTION_DELETE',
        ],
        'x-enum-descriptions': [
          'Invalid.',
          'Adds slots, which are handed to the waiters at once. The semaphore may be in use.',
          'Drops the highest slots of an idle semaphore. Acquires that name more slots are then not granted.',
          'Deletes an idle semaphore. The next acquire may use the name with any number of slots.',
        ],
      },
      SemaphoreOutcome: {
        description: 'The outcome of ChangeSemaphore. Only DONE may have changed the semaphore.',
        type: 'string',
        enum: [
          'SEMAPHORE_OUTCOME_UNSPECIFIED',
          'SEMAPHORE_OUTCOME_DONE',
          'SEMAPHORE_OUTCOME_NOT_FOUND',
          'SEMAPHORE_OUTCOME_IN_USE',
          'SEMAPHORE_OUTCOME_WRONG_DIRECTION',
        ],
        'x-enum-descriptions': [
          'Never sent.',
          'The semaphore has the requested number of slots, or is deleted.',
          'The name is not a semaphore.',
          'The semaphore is not idle: a slot has a lease or a cool-down, a request waits, or grants are frozen.',
          'GROW named fewer slots than there are, or SHRINK named more.',
        ],
      },
      Semaphore: {
        description: 'A name with several slots.',
        type: 'object',
        properties: {
          name: { description: 'The name, without "#n".', type: 'string' },
          slots: {
            description: 'The number of slots.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          minSlots: {
            description:
              'The lowest number of slots that it ever had. An acquire may name any number from min_slots to slots.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          taken: {
            description: 'The number of slots with a lease or a cool-down.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          queueLength: {
            description: 'The number of waiters.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
      },
      ScheduleAction: {
        description: 'What ChangeSchedule does.',
        type: 'string',
        enum: [
          'SCHEDULE_ACTION_UNSPECIFIED',
          'SCHEDULE_ACTION_TRIGGER',
          'SCHEDULE_ACTION_SKIP',
          'SCHEDULE_ACTION_SKIP_ALL',
          'SCHEDULE_ACTION_DELETE',
        ],
        'x-enum-descriptions': [
          'Invalid.',
          'Opens the oldest unfinished run now, even before its due time, which it keeps. It also ends a delay or a suspension.',
          'Gives up the oldest unfinished run, or the next one if none is due.',
          'Gives up all runs that are due. The schedule continues with the next due time after now.',
          'Deletes a schedule that has no replica, with its unfinished runs.',
        ],
      },
      ScheduleOutcome: {
        description: 'The outcome of ChangeSchedule. Only DONE has changed the schedule.',
        type: 'string',
        enum: [
          'SCHEDULE_OUTCOME_UNSPECIFIED',
          'SCHEDULE_OUTCOME_DONE',
          'SCHEDULE_OUTCOME_NOT_FOUND',
          'SCHEDULE_OUTCOME_IN_USE',
          'SCHEDULE_OUTCOME_OTHER_RUN',
        ],
        'x-enum-descriptions': [
          'Never sent.',
          'The change is made.',
          'The domain has no schedule.',
          'A replica holds the run. For DELETE, a replica may also be waiting.',
          'The run is not the oldest unfinished one.',
        ],
      },
      AddMember: {
        description: 'Adds a learner. Its node must be running with an empty data directory and without --form.',
        type: 'object',
        properties: {
          nodeId: { description: 'A node id that no other member has.', type: 'string' },
          peerAddress: {
            description:
              'The host:port at which the other members reach the node. The leader contacts it before the change.',
            type: 'string',
          },
        },
      },
      PromoteMember: {
        description: 'Promotes a learner to a voter.',
        type: 'object',
        properties: { nodeId: { description: "The learner's node id.", type: 'string' } },
      },
      RemoveMember: {
        description: 'Removes a member.',
        type: 'object',
        properties: { nodeId: { description: "The member's node id.", type: 'string' } },
      },
      ReplaceMember: {
        description: "Replaces a member's data directory. Its node must be running with an empty one.",
        type: 'object',
        properties: {
          nodeId: { description: "The member's node id, which stays the same.", type: 'string' },
          peerAddress: { description: "The node's new host:port. Empty keeps the current address.", type: 'string' },
        },
      },
      SetMemberAddress: {
        description: "Changes a member's address. The member must respond at the new address.",
        type: 'object',
        properties: {
          nodeId: { description: "The member's node id.", type: 'string' },
          peerAddress: { description: 'The new host:port at which the other members reach it.', type: 'string' },
        },
      },
      Tenure: {
        description: 'One lease from its grant to its end. Its times are the wall clock of the leader of the moment.',
        type: 'object',
        properties: {
          domain: { description: 'The domain, or "name#k" for a slot or a share.', type: 'string' },
          token: {
            description: "The lease's token, which is the revision of its grant.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          sharedToken: {
            description: 'For a share, the token that its holder presented to guards. Otherwise 0.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          holder: { description: 'The name that the holder chose for itself. It is not verified.', type: 'string' },
          principal: { description: 'The principal that acquired the lease.', type: 'string' },
          grantedAtUnixMs: {
            description: 'The time of the grant, in Unix milliseconds.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          endedAtUnixMs: {
            description: 'The time of the end, or 0 for a live lease.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          endedRevision: {
            description: 'The revision of the end, or 0 for a live lease.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          reason: {
            description:
              '"released", "expired", "force_released", "withdrawn" or "left_queue", as in EndReason. Empty for a live lease.',
            type: 'string',
          },
          by: {
            description: 'The principal that forced the release, or "lifeline" if a crash grace ended the lease.',
            type: 'string',
          },
          note: {
            description:
              "The operator's note, or an explanation of the lifeline. A released lease has a note only if its work went wrong.\nWorkOutcome lists those notes, and their texts never change.",
            type: 'string',
          },
        },
      },
      HistoryGap: {
        description:
          'Tenures that ENDED in this period may be missing, however early they began. The period may be wider than the loss.',
        type: 'object',
        properties: {
          fromUnixMs: {
            description: 'The start in Unix milliseconds, or 0 if it is unknown.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          toUnixMs: {
            description: 'The end, or 0 if the gap may reach the present.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          reason: {
            description:
              '"pruned", "not_recorded" (by any member), "unreachable" (a member that may have it did not respond), "behind" (the\nnode may lack the latest changes), "before_bootstrap", "outage" (the cluster may have been down and rolled back) or\n"clock_step" (a clock was set back, so a search by time may miss tenures). A newer server may add reasons.',
            type: 'string',
          },
        },
      },
      ScheduleSpec: {
        description:
          'When a job is due. The first Acquire that names a schedule creates it, and the first run is the next due time.\n\nThe domain is granted only while a run is due, and until a Release with WORK_OUTCOME_SUCCEEDED completes that run.\nAfter any other end of the lease, the same run is granted again, after a delay that doubles from 1 s to 5 min.\nMissed runs follow in order. A different schedule takes effect once no holder or waiter names the old one.',
        type: 'object',
        properties: {
          cron: {
            description:
              'A cron expression with five fields, or with six if the first is the seconds. Set either this or every_ms.',
            type: 'string',
          },
          timeZone: {
            description:
              'The IANA time zone of `cron`, such as "Europe/Berlin" or "UTC". It is set exactly if `cron` is.',
            type: 'string',
          },
          everyMs: {
            description: 'An interval of at least 100 ms. Runs are due at its multiples, counted from the Unix epoch.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          latestOnly: { description: 'Of several missed runs, only the latest is granted.', type: 'boolean' },
        },
      },
      ResponseHeader: {
        description: 'Identifies the source of a response.',
        type: 'object',
        properties: {
          cluster: { description: "The cluster's name, as configured.", type: 'string' },
          incarnation: {
            description: "The cluster's incarnation, which is new at each bootstrap. Compare it only for equality.",
            type: 'string',
          },
          revision: {
            description: 'The applied revision of the state that produced the response.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          nodeId: {
            description: 'The node that received the call, even if it forwarded the call to the leader.',
            type: 'string',
          },
          leaderId: {
            description:
              "The leader's node id, or empty if the node knows no leader. It is not an address. A client can learn the node id\nof each endpoint from earlier headers, and then call the leader directly.",
            type: 'string',
          },
          paceMs: {
            description:
              "The shortest interval between two liveness checks of one client, up to 20 000. It grows with the node's clients,\nand is 0 while they are few.",
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
      },
      Lease: {
        description: "The cluster's record of a lease.",
        type: 'object',
        properties: {
          domain: {
            description: 'The leased domain. For a semaphore it is the granted slot, such as "gpu#2".',
            type: 'string',
          },
          token: {
            description:
              'The fencing token. It is higher than the token of every earlier lease on this domain, except that shared\nleases that overlap have the same token.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          holder: { description: 'The name that the holder chose for itself. It is not verified.', type: 'string' },
          metadata: {
            description: 'The labels that the holder attached for operators. They are not verified.',
            type: 'object',
            additionalProperties: { type: 'string' },
          },
          ttlMs: {
            description: 'The effective TTL, in milliseconds.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          grantedAtUnixMs: {
            description: "The leader's wall clock time at the grant, in Unix milliseconds. It is for display only.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          minHoldMs: {
            description: 'The minimum hold of the lease, in milliseconds, or 0 for none.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          shared: {
            description:
              'Whether the lease is shared. Get, List and Watch show a shared domain as held by one of its readers, and each\nreader\'s share as a lease of "domain#k".',
            type: 'boolean',
          },
          share: {
            description:
              'Set only in the grant of a shared Acquire. Name it in Renew and Release. Guards get `domain` and `token` instead.',
            allOf: [{ $ref: '#/components/schemas/LeaseRef' }],
          },
          crashGraceMs: {
            description: 'Set only in the grant of an Acquire with crash_grace_ms.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          lifeline: {
            description: 'Set in Get, List, Queued and NotGranted for a lease with a crash grace.',
            allOf: [{ $ref: '#/components/schemas/LifelineStatus' }],
          },
          run: {
            description: 'Set only in the grant of an Acquire with a schedule.',
            allOf: [{ $ref: '#/components/schemas/Run' }],
          },
        },
      },
      Queued: {
        description: 'A request that is waiting in a queue.',
        type: 'object',
        properties: {
          position: {
            description: 'The queue position. Position 1 is next.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          current: {
            description:
              'The lease that holds the domain. Unset during a cool-down, and if the next call will get the grant.',
            allOf: [{ $ref: '#/components/schemas/Lease' }],
          },
          slackMs: {
            description:
              'Nonzero only among hundreds of waiters, and at most min(ttl_ms, 20 000). Add it to the deadline of the next\ncall. If that call fails early, wait for half to all of this time before the retry. The request keeps its\nposition for that much longer.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
      },
      NotGranted: {
        description: 'A request that was not granted.',
        type: 'object',
        properties: {
          reason: { description: 'The cause.', allOf: [{ $ref: '#/components/schemas/NotGrantedReason' }] },
          current: {
            description: 'The lease that holds the domain, if any.',
            allOf: [{ $ref: '#/components/schemas/Lease' }],
          },
          queueLength: {
            description: 'The number of waiters.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          coolDownLeftMs: {
            description: 'The remaining cool-down, as the leader measures it.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
      },
      Ended: {
        description: 'How a lease ended.',
        type: 'object',
        properties: {
          lease: {
            description: 'The lease that ended. Unset if the request ended before a grant.',
            allOf: [{ $ref: '#/components/schemas/LeaseRef' }],
          },
          reason: { description: 'The cause.', allOf: [{ $ref: '#/components/schemas/EndReason' }] },
          by: {
            description:
              'For FORCE_RELEASED, the principal that ended the lease. For EXPIRED, "lifeline" if its crash grace ended it.',
            type: 'string',
          },
          note: {
            description:
              "For FORCE_RELEASED, the operator's note. For another principal's lease or a lifeline, an explanation.",
            type: 'string',
          },
          currentToken: {
            description:
              "The token of the domain's current lease, or 0 if there is none. A higher token than yours has superseded it.\nFor a share, except in Watch, it is the token of the domain that was shared.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
      },
      LeaseRef: {
        description: 'Identifies one lease. The pair is never reused.',
        type: 'object',
        properties: {
          domain: {
            description:
              "1 to 255 bytes: segments of [A-Za-z0-9._~:@+=-] separated by single slashes, compared as bytes. A slot appends\n# and its number to the semaphore's name, so that name has at most 247 bytes.",
            type: 'string',
          },
          token: {
            description:
              'The fencing token: positive, 16 digits, below 2^53. The type is signed to match SQL BIGINT, Java and C#.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
      },
      RenewResult: {
        description: 'The result of renewing one lease.',
        type: 'object',
        properties: {
          live: {
            description: 'The lease was renewed. At most one of live, ended is set.',
            allOf: [{ $ref: '#/components/schemas/Live' }],
          },
          ended: {
            description: 'The lease has ended. At most one of live, ended is set.',
            allOf: [{ $ref: '#/components/schemas/Ended' }],
          },
        },
      },
      WorkOutcome: {
        description:
          "How the work under a lease ended. Each comment starts with the note that the lease's Tenure gets.",
        type: 'string',
        enum: [
          'WORK_OUTCOME_UNSPECIFIED',
          'WORK_OUTCOME_FAILED',
          'WORK_OUTCOME_NO_PROGRESS',
          'WORK_OUTCOME_TIME_LIMIT',
          'WORK_OUTCOME_ABANDONED',
          'WORK_OUTCOME_SUCCEEDED',
        ],
        'x-enum-descriptions': [
          'No note: the holder knows of no failure. For a scheduled run, it counts as ABANDONED.',
          '"failed", "failed with exit code 3" or "failed with signal SIGKILL": the work ended with an error.',
          '"progress timeout": the work did not report progress in time.',
          '"time limit": the work was stopped because it took too long.',
          '"abandoned": the holder gave the lease up before the work had finished, for example after failed renewals.',
          'No note: the work has succeeded. Only this outcome completes a scheduled run. Send it only for a grant with a `run`.',
        ],
      },
      Freshness: {
        description: 'The consistency of a read.',
        type: 'string',
        enum: ['FRESHNESS_UNSPECIFIED', 'FRESHNESS_LINEARIZABLE', 'FRESHNESS_LOCAL'],
        'x-enum-descriptions': [
          'The same as FRESHNESS_LINEARIZABLE.',
          'The response reflects every change that was acknowledged before the call.',
          'The receiving node responds from its applied state, which may be arbitrarily stale during a partition.',
        ],
      },
      Live: {
        description: 'A live lease.',
        type: 'object',
        properties: {
          ttlMs: {
            description: 'The effective TTL, in milliseconds.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
      },
      Domain: {
        description: 'The state of one domain.',
        type: 'object',
        properties: {
          name: { description: 'The name of the domain, semaphore or slot.', type: 'string' },
          lease: {
            description: 'The current lease. Unset if there is none.',
            allOf: [{ $ref: '#/components/schemas/Lease' }],
          },
          leftMs: {
            description:
              'The time until the lease expires without a renewal. Only the leader measures it; other nodes report 0.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          queueLength: {
            description: 'The number of waiters.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          waiters: {
            description: 'The first 100 waiters, in queue order. Empty in List.',
            type: 'array',
            items: { $ref: '#/components/schemas/Waiter' },
          },
          coolDownLeftMs: {
            description: 'The remaining cool-down, as the leader measures it.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          details: {
            description: 'Set only in a List with a query.',
            allOf: [{ $ref: '#/components/schemas/DomainDetails' }],
          },
        },
      },
      ListQuery: {
        description:
          'Selects the domains that pass all filters. A page may cover only a range of names, so it can be empty and not the last.',
        type: 'object',
        properties: {
          sort: {
            description:
              'A sorted page has the first matches of its range in this order. Merge all pages to get the first of the prefix.',
            allOf: [{ $ref: '#/components/schemas/ListSort' }],
          },
          waiting: { description: 'Only domains with waiters.', type: 'boolean' },
          possibleDeadlock: { description: 'Only domains in a possible deadlock.', type: 'boolean' },
          principal: {
            description: 'Only domains that this principal holds, such as "token:billing".',
            type: 'string',
          },
        },
      },
      ListScan: {
        description: 'Confirms that a query was applied.',
        type: 'object',
        properties: {
          nowUnixMs: {
            description:
              'The wall clock of the node that read the page, in Unix milliseconds. Ages and waits count up to it.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          truncated: {
            description:
              "Whether a sorted page omits matches of its range. A merged order is then complete only up to this page's last domain.",
            type: 'boolean',
          },
        },
      },
      Schedule: {
        description: 'A schedule and its runs.',
        type: 'object',
        properties: {
          domain: { description: 'The domain that the runs hold.', type: 'string' },
          spec: { description: 'The current schedule.', allOf: [{ $ref: '#/components/schemas/ScheduleSpec' }] },
          state: { description: 'What it is doing.', allOf: [{ $ref: '#/components/schemas/ScheduleState' }] },
          explanation: {
            description:
              'The state in English sentences, with the next step if there is a problem. The wording may change.',
            type: 'string',
          },
          run: {
            description: 'The oldest unfinished run, with its current or next attempt. Unset if no run is due.',
            allOf: [{ $ref: '#/components/schemas/Run' }],
          },
          nextDueAtUnixMs: {
            description: 'The due time of the run after that, in Unix milliseconds, or 0 if it is unknown.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          late: {
            description:
              'Whether a run has waited for over a minute, or is still running a minute after the next one was due.',
            type: 'boolean',
          },
          replicas: {
            description: 'The number of waiting replicas, and the one that holds the run.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          lastSuccess: {
            description: 'The last run that succeeded.',
            allOf: [{ $ref: '#/components/schemas/RunEnd' }],
          },
          lastError: {
            description: 'The last attempt that failed. It stays after a success.',
            allOf: [{ $ref: '#/components/schemas/RunEnd' }],
          },
          lastSkip: {
            description: 'The last run that an operator skipped.',
            allOf: [{ $ref: '#/components/schemas/RunEnd' }],
          },
        },
      },
      WatchEvents: {
        description: 'A batch of changes.',
        type: 'object',
        properties: {
          events: {
            description: 'At least one change, oldest first.',
            type: 'array',
            items: { $ref: '#/components/schemas/Event' },
          },
        },
      },
      WatchProgress: { description: 'Reports progress without changes.', type: 'object', properties: {} },
      WatchCompacted: {
        description: 'Reports that the requested changes are no longer retained.',
        type: 'object',
        properties: {
          oldestRevision: {
            description: 'The oldest revision from which a watch can start.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
      },
      LifelineStatus: {
        description: 'Why a lease with a crash grace has not ended.',
        type: 'object',
        properties: {
          state: {
            description: "What the leader knows of the holder's lifeline.",
            allOf: [{ $ref: '#/components/schemas/LifelineState' }],
          },
          crashGraceMs: {
            description: "The lease's crash grace, in milliseconds.",
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
          closedAtUnixMs: {
            description:
              "The leader's wall clock time at which the lifeline closed, in Unix milliseconds, or 0 if it saw no close.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          explanation: {
            description: 'The same in English sentences, with what the cluster is waiting for. The wording may change.',
            type: 'string',
          },
        },
      },
      Run: {
        description: 'One attempt at a scheduled run.',
        type: 'object',
        properties: {
          dueAtUnixMs: {
            description:
              'The time at which the run was due, in Unix milliseconds. It is the same in all attempts, so use it as a unique key.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          attempt: {
            description: 'The number of this attempt, from 1.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
      },
      NotGrantedReason: {
        description: 'Why a lease was not granted.',
        type: 'string',
        enum: [
          'NOT_GRANTED_REASON_UNSPECIFIED',
          'NOT_GRANTED_REASON_HELD',
          'NOT_GRANTED_REASON_WAIT_OVER',
          'NOT_GRANTED_REASON_QUEUE_FULL',
          'NOT_GRANTED_REASON_COOL_DOWN',
          'NOT_GRANTED_REASON_SLOTS_DIFFER',
          'NOT_GRANTED_REASON_RECOVERING',
        ],
        'x-enum-descriptions': [
          'A reason that only a newer server knows.',
          'Another lease is live, and wait_ms was 0.',
          'The domain was still unavailable after wait_ms.',
          "The domain's queue is full.",
          'The domain is in cool-down after an expiry or within a minimum hold, and wait_ms was 0.',
          'The name is in use with a different number of slots.',
          'The cluster was bootstrapped with a grant freeze (--grant-freeze) that has not ended.',
        ],
      },
      EndReason: {
        description: 'Why a lease ended.',
        type: 'string',
        enum: [
          'END_REASON_UNSPECIFIED',
          'END_REASON_EXPIRED',
          'END_REASON_RELEASED',
          'END_REASON_WITHDRAWN',
          'END_REASON_FORCE_RELEASED',
          'END_REASON_EARLIER_HISTORY',
          'END_REASON_NEVER_GRANTED',
          'END_REASON_LEFT_QUEUE',
        ],
        'x-enum-descriptions': [
          'The lease ended so long ago that the cluster no longer remembers the cause.',
          'The lease was not renewed in time, or its crash grace has passed.',
          'The holder released the lease.',
          'The request was withdrawn.',
          'An operator ended the lease.',
          'The token predates this incarnation of the cluster.',
          "The token was never granted for this domain. Renew also reports this for another principal's lease.",
          'The request left the queue, because its client stopped calling or wait_ms passed.',
        ],
      },
      Waiter: {
        description: 'A queued request.',
        type: 'object',
        properties: {
          holder: { description: 'The name that the client chose for itself. It is not verified.', type: 'string' },
          metadata: {
            description: 'The labels that the client attached for operators. They are not verified.',
            type: 'object',
            additionalProperties: { type: 'string' },
          },
          queuedAtUnixMs: {
            description: "The leader's wall clock time when the request joined the queue, in Unix milliseconds.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
      },
      DomainDetails: {
        description: 'What an operator needs to find stuck work.',
        type: 'object',
        properties: {
          principal: {
            description: "The principal that acquired the domain's lease. Empty without a lease.",
            type: 'string',
          },
          waitingSinceUnixMs: {
            description: "The first waiter's queued_at_unix_ms, or 0 without waiters.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          possibleDeadlock: {
            description:
              'Whether the domain is in a cycle of holders that have waited for each other for 5 s. It may lag by seconds.',
            type: 'boolean',
          },
          holderWaitsFor: {
            description: "The next domain in that cycle, if it is under the request's prefix.",
            type: 'string',
          },
        },
      },
      ListSort: {
        description: 'The order of a List. Names break ties.',
        type: 'string',
        enum: ['LIST_SORT_UNSPECIFIED', 'LIST_SORT_AGE', 'LIST_SORT_WAIT', 'LIST_SORT_QUEUE'],
        'x-enum-descriptions': [
          'Not sorted: all matches, in byte order of their names.',
          'The oldest lease first.',
          'The longest wait first. It implies `waiting`.',
          'The longest queue first. It implies `waiting`.',
        ],
      },
      ScheduleState: {
        description: 'What a schedule is doing.',
        type: 'string',
        enum: [
          'SCHEDULE_STATE_UNSPECIFIED',
          'SCHEDULE_STATE_IDLE',
          'SCHEDULE_STATE_DUE',
          'SCHEDULE_STATE_RUNNING',
          'SCHEDULE_STATE_RETRYING',
          'SCHEDULE_STATE_SUSPENDED',
        ],
        'x-enum-descriptions': [
          'A state that only a newer server knows.',
          'No run is due.',
          'A run is due, and no replica has been granted it.',
          'A replica holds the run.',
          'An attempt has failed, and the next one waits for its delay.',
          'The schedule and the clock are more than 30 days apart, or the leader cannot compute a due time.',
        ],
      },
      RunEnd: {
        description: 'How an attempt at a run ended, or who skipped a run.',
        type: 'object',
        properties: {
          dueAtUnixMs: {
            description: "The run's due time, in Unix milliseconds.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          atUnixMs: {
            description: "The leader's wall clock time at the end, in Unix milliseconds.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          by: { description: 'The holder of the attempt, or the principal that skipped the run.', type: 'string' },
          note: {
            description:
              'The note of a WorkOutcome, "expired", "force-released", or the operator\'s note. Empty for a success.',
            type: 'string',
          },
        },
      },
      Event: {
        description: 'One change.',
        type: 'object',
        properties: {
          revision: {
            description: 'The revision of the log entry that made the change.',
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
          granted: {
            description: 'A lease was granted. At most one of granted, ended, queueChanged is set.',
            allOf: [{ $ref: '#/components/schemas/Lease' }],
          },
          ended: {
            description:
              'A lease ended. The same revision may have granted the domain to the next waiter. At most one of granted, ended, queueChanged is set.',
            allOf: [{ $ref: '#/components/schemas/Ended' }],
          },
          queueChanged: {
            description:
              'The number of waiters of a domain changed. At most one of granted, ended, queueChanged is set.',
            allOf: [{ $ref: '#/components/schemas/QueueChanged' }],
          },
          endedAtUnixMs: {
            description:
              "For `ended`, the leader's wall clock time at the end, in Unix milliseconds. It is for display only. 0 for other\nchanges.",
            type: 'string',
            pattern: '^-?[0-9]+$',
          },
        },
      },
      LifelineState: {
        description: "The state of a holder's lifeline.",
        type: 'string',
        enum: [
          'LIFELINE_STATE_UNSPECIFIED',
          'LIFELINE_STATE_OPEN',
          'LIFELINE_STATE_MISSING',
          'LIFELINE_STATE_PARDONED',
          'LIFELINE_STATE_UNWITNESSED',
          'LIFELINE_STATE_EXPIRING',
        ],
        'x-enum-descriptions': [
          'The responding node is not the leader, or only a newer server knows the state.',
          'The lifeline is open.',
          'It is not open, and this leader has not seen it close. The lease relies on its TTL.',
          'It has closed, but a proxy may be the cause. The lease relies on its TTL.',
          'It has closed, and the grace waits for another lifeline of its route.',
          'It has closed, and the grace is running.',
        ],
      },
      QueueChanged: {
        description: "A queue's new length.",
        type: 'object',
        properties: {
          domain: { description: 'The domain or semaphore.', type: 'string' },
          queueLength: {
            description: 'The new number of waiters.',
            type: 'integer',
            format: 'int64',
            minimum: 0,
            maximum: 4294967295,
          },
        },
      },
    },
    parameters: {
      Timeout: {
        name: 'Connect-Timeout-Ms',
        in: 'header',
        description: "The call's deadline, in milliseconds.",
        schema: { type: 'integer', minimum: 0 },
      },
      Wait: {
        name: 'wait',
        in: 'query',
        description: 'Waits for all of waitMs in this call, instead of returning `queued`.',
        schema: { type: 'boolean' },
      },
    },
    responses: {
      Error: {
        description: 'The call failed. A held domain, a queued request and an ended lease are not errors.',
        headers: {
          'fencepost-reason': {
            description: 'A stable name from docs/errors.md, such as NO_LEADER.',
            schema: { type: 'string' },
          },
          'fencepost-outcome': {
            description: 'Whether the call may have taken effect.',
            schema: { type: 'string', enum: ['not-done', 'unknown'] },
          },
          'retry-delay-ms': {
            description: 'How long to wait before a retry. Absent if a retry cannot help.',
            schema: { type: 'integer' },
          },
        },
        content: { 'application/json': { schema: { $ref: '#/components/schemas/ConnectError' } } },
      },
    },
    securitySchemes: { bearer: { type: 'http', scheme: 'bearer' } },
  },
};
