// The fuzz tests compare the client's readers with other libraries, which the client's own module must not require.
module fencepost.invalid/fencepost/internal/fuzz

go 1.27.0

require (
	fencepost.invalid/fencepost v0.0.0
	github.com/gorilla/websocket v1.5.3
	google.golang.org/protobuf v1.36.12
)

replace fencepost.invalid/fencepost => ../..
