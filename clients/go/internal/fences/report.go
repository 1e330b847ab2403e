package fences

import "context"

// ReportRejection tells the listener of the lease's client. A lease that another process has sent has no client.
func ReportRejection(ctx context.Context, lease any, reason string) {
	if own, ok := lease.(interface{ ReportRejection(context.Context, string) }); ok {
		own.ReportRejection(ctx, reason)
	}
}
