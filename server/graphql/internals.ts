// graphql-js marks these as internal, so any upgrade may change them. Import them only from here.
// test/server/ecosystem.extended.test.ts tries them at both ends of the range in package.json.
export { collectFields, collectSubfields } from "graphql/execution/collectFields.js"
export { buildExecutionContext, type ExecutionContext, getFieldDef } from "graphql/execution/execute.js"
