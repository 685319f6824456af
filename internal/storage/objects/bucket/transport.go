package bucket

import (
	"cmp"
	"context"
	"encoding/xml"
	"io"
	"net/http"

	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// readErrorResponse parses an error response in place of the SDK, which drops the region that the response names.
func readErrorResponse(status int, header http.Header, body io.Reader) error {
	r := &errorResponse{}
	if xml.NewDecoder(body).Decode(r) != nil {
		r = &errorResponse{} // the body is not S3's XML, such as a proxy's error page, so only the status is used
	}
	r.status, r.Region = status, cmp.Or(header.Get("X-Amz-Bucket-Region"), r.Region)
	return r
}

// leaveEncodingUnsigned excludes the Accept-Encoding header from the request signature. Google's front end changes
// that header before the signature is checked.
func leaveEncodingUnsigned(stack *middleware.Stack) error {
	return stack.Finalize.Insert(middleware.FinalizeMiddlewareFunc("LeaveEncodingUnsigned",
		func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (
			middleware.FinalizeOutput, middleware.Metadata, error) {
			if q, is := in.Request.(*smithyhttp.Request); is {
				q.Header.Del("Accept-Encoding")
			}
			return next.HandleFinalize(ctx, in)
		}), "Signing", middleware.Before)
}
