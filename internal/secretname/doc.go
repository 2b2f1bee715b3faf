// Package secretname tells credentials from other values, by their names and forms. It is pure.
//
// [Credentials] is the rule: its results are masked in output, and stay through a rollback. The others differ in the cost of a mistake.
// [IsObvious] leads to refusals and [GuardsData] to warnings, so they must rarely be wrong. The patterns [Password] and [Token] find
// values in a text that no secret has, and [MayOccurIn] withholds a whole text, so they must rarely miss.
package secretname
