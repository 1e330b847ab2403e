// The adapter is a module of its own, so that the client's module needs no other.
module fencepost.invalid/fencepost/otelfencepost

go 1.27.0

require (
	fencepost.invalid/fencepost v0.9.0
	go.opentelemetry.io/otel v1.48.0
	go.opentelemetry.io/otel/metric v1.48.0
	go.opentelemetry.io/otel/trace v1.48.0
)

require github.com/cespare/xxhash/v2 v2.3.0 // indirect

replace fencepost.invalid/fencepost => ../
