/*
 * graphql-js marks its collectors of fields as internal, so any upgrade may change them. Import them only here.
 * test/server/ecosystem.extended.test.ts tries them at both ends of the range in package.json.
 */
import type { FieldNode, GraphQLObjectType, ValidatedExecutionArgs } from "graphql"
import { collectFields, collectSubfields, type GroupedFieldSet } from "graphql/execution/collectFields.js"

/** The fields that are selected of one object, by their key in the result. The nodes of one key are merged. */
export type Selection = ReadonlyMap<string, ReadonlyArray<FieldNode>>

const toSelection = (fields: GroupedFieldSet): Selection =>
  new Map(fields.entries().map(([key, details]) => [key, details.map(({ node }) => node)]))

/** What an operation selects of its root type, once its fragments, `@skip` and `@include` are applied. */
export const rootSelectionOf = (
  { schema, fragments, variableValues, operation, hideSuggestions }: ValidatedExecutionArgs,
  root: GraphQLObjectType,
): Selection =>
  toSelection(
    collectFields(schema, fragments, variableValues, root, operation.selectionSet, hideSuggestions).groupedFieldSet,
  )

/** What the nodes of one field select of its value, if that has the given type. */
export const subselectionOf = (
  { schema, fragments, variableValues, hideSuggestions }: ValidatedExecutionArgs,
  type: GraphQLObjectType,
  nodes: ReadonlyArray<FieldNode>,
): Selection => {
  const details = nodes.map((node) => ({ node }))
  return toSelection(
    collectSubfields(schema, fragments, variableValues, type, details, hideSuggestions).groupedFieldSet,
  )
}
