// The adapter is a module of its own, so that the client's module needs no other.
module fencepost.invalid/fencepost/otelfencepost

go 1.23.0

require (
	fencepost.invalid/fencepost v0.9.0
	go.opentelemetry.io/otel v1.38.0
	go.opentelemetry.io/otel/metric v1.38.0
	go.opentelemetry.io/otel/trace v1.38.0
)

replace fencepost.invalid/fencepost => ../
