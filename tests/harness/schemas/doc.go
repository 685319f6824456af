// Package schemas has other people's software for records with schemas: Confluent's serializers for Python, which write
// them (Write), and Apicurio, a real registry. Both are fetched once, into the user's cache directory.
//
// HOLDFAST_ALLOW_MISSING=serializers or apicurio runs the rest without them.
package schemas
