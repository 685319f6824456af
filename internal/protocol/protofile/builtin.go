package protofile

import (
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/gofeaturespb"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/apipb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/sourcecontextpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/typepb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// IsBuiltIn reports whether a schema can import the file without a registry reference. This is true only for the
// exact files that this package contains, so a newer file in the same directory can still be supplied as a
// reference.
func IsBuiltIn(importName string) bool {
	_, isCommon := commonFile(importName)
	return isCommon || StandardFile(importName) != nil
}

// StandardFiles returns the .proto files that ship with Protobuf. A schema cannot replace these files, so their
// messages always have the fields that their JSON mapping needs.
func StandardFiles() []protoreflect.FileDescriptor {
	return []protoreflect.FileDescriptor{
		anypb.File_google_protobuf_any_proto, apipb.File_google_protobuf_api_proto, descriptorpb.File_google_protobuf_descriptor_proto,
		durationpb.File_google_protobuf_duration_proto, emptypb.File_google_protobuf_empty_proto,
		fieldmaskpb.File_google_protobuf_field_mask_proto, sourcecontextpb.File_google_protobuf_source_context_proto,
		structpb.File_google_protobuf_struct_proto, timestamppb.File_google_protobuf_timestamp_proto,
		typepb.File_google_protobuf_type_proto, wrapperspb.File_google_protobuf_wrappers_proto,
		gofeaturespb.File_google_protobuf_go_features_proto,
	}
}

// StandardFile returns the file of StandardFiles that has the given path, or nil.
func StandardFile(name string) protoreflect.FileDescriptor {
	for _, f := range StandardFiles() {
		if f.Path() == name {
			return f
		}
	}
	return nil
}

const metaFile = "confluent/meta.proto"

// commonFile returns the text of a well-known .proto file that serializers import without registering it.
func commonFile(name string) (text string, ok bool) {
	const syntax = `syntax = "proto3"; `
	const features = `syntax = "proto2"; package pb; import "google/protobuf/descriptor.proto"; `
	if base, ok := strings.CutPrefix(name, "google/type/"); ok && googleTypes[base] != "" {
		return syntax + "package google.type; " + googleTypes[base], true
	}
	switch name {
	case "confluent/types/decimal.proto": // Older clients import decimal.proto by this path.
		return syntax + `import public "confluent/type/decimal.proto";`, true
	case "confluent/type/variant.proto":
		return syntax + `package confluent.type; message Variant { bytes metadata = 1; bytes value = 2; }`, true
	case "confluent/type/decimal.proto":
		return syntax + `package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`, true
	case metaFile:
		return syntax + `package confluent; import "google/protobuf/descriptor.proto";
			message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
			message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
			extend google.protobuf.FileOptions { Meta file_meta = 1088; }
			extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
			extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
			extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
			extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`, true
	case "google/protobuf/cpp_features.proto":
		return features + `extend google.protobuf.FeatureSet { optional CppFeatures cpp = 1000; }
			message CppFeatures { optional bool legacy_closed_enum = 1; optional StringType string_type = 2;
				enum StringType { STRING_TYPE_UNKNOWN = 0; VIEW = 1; CORD = 2; STRING = 3; } }`, true
	case "google/protobuf/java_features.proto":
		return features + `extend google.protobuf.FeatureSet { optional JavaFeatures java = 1001; }
			message JavaFeatures { optional bool legacy_closed_enum = 1; optional Utf8Validation utf8_validation = 2;
				enum Utf8Validation { UTF8_VALIDATION_UNKNOWN = 0; DEFAULT = 1; VERIFY = 2; } }`, true
	}
	return "", false
}

var googleTypes = map[string]string{
	"calendar_period.proto": `enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = 3; MONTH = 4;
		QUARTER = 5; HALF = 6; YEAR = 7; }`,
	"color.proto": `import "google/protobuf/wrappers.proto";
		message Color { float red = 1; float green = 2; float blue = 3; google.protobuf.FloatValue alpha = 4; }`,
	"date.proto": `message Date { int32 year = 1; int32 month = 2; int32 day = 3; }`,
	"datetime.proto": `import "google/protobuf/duration.proto";
		message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6;
			int32 nanos = 7; oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }
		message TimeZone { string id = 1; string version = 2; }`,
	"dayofweek.proto": `enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3; THURSDAY = 4; FRIDAY = 5;
		SATURDAY = 6; SUNDAY = 7; }`,
	"decimal.proto":  `message Decimal { string value = 1; }`,
	"expr.proto":     `message Expr { string expression = 1; string title = 2; string description = 3; string location = 4; }`,
	"fraction.proto": `message Fraction { int64 numerator = 1; int64 denominator = 2; }`,
	"interval.proto": `import "google/protobuf/timestamp.proto";
		message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }`,
	"latlng.proto":         `message LatLng { double latitude = 1; double longitude = 2; }`,
	"localized_text.proto": `message LocalizedText { string text = 1; string language_code = 2; }`,
	"money.proto":          `message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }`,
	"month.proto": `enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; MAY = 5; JUNE = 6; JULY = 7;
		AUGUST = 8; SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; }`,
	"phone_number.proto": `message PhoneNumber { message ShortCode { string region_code = 1; string number = 2; }
		oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }`,
	"postal_address.proto": `message PostalAddress { int32 revision = 1; string region_code = 2; string language_code = 3;
		string postal_code = 4; string sorting_code = 5; string administrative_area = 6; string locality = 7; string sublocality = 8;
		repeated string address_lines = 9; repeated string recipients = 10; string organization = 11; }`,
	"quaternion.proto": `message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }`,
	"timeofday.proto":  `message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }`,
}
