module fencepost.invalid/telemetry

go 1.23.0

require (
	fencepost.invalid/fencepost v0.8.0
	fencepost.invalid/fencepost/otelfencepost v0.0.0
	github.com/lib/pq v1.12.3
	github.com/redis/go-redis/v9 v9.14.0
	go.opentelemetry.io/otel v1.38.0
	go.opentelemetry.io/otel/sdk v1.38.0
	go.opentelemetry.io/otel/sdk/metric v1.38.0
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/dgryski/go-rendezvous v0.0.0-20200823014737-9f7001d12a5f // indirect
	github.com/go-logr/logr v1.4.3 // indirect
	github.com/go-logr/stdr v1.2.2 // indirect
	github.com/google/uuid v1.6.0 // indirect
	go.opentelemetry.io/auto/sdk v1.1.0 // indirect
	go.opentelemetry.io/otel/metric v1.38.0 // indirect
	go.opentelemetry.io/otel/trace v1.38.0 // indirect
	golang.org/x/sys v0.35.0 // indirect
)

replace fencepost.invalid/fencepost => ../../../../../clients/go

replace fencepost.invalid/fencepost/otelfencepost => ../../../../../clients/go/otelfencepost
