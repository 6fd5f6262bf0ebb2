/*
 * Says where a value of the wrong type is, and what belongs there. graphql-js only quotes the value, and that is masked
 * because it may be a secret. So `concurrency: "2"` would give nothing but "Int cannot represent non-integer value: ***".
 */
import {
  type ASTNode,
  type DocumentNode,
  type ExecutionArgs,
  getNamedType,
  getNullableType,
  getOperationAST,
  GraphQLError,
  type GraphQLInputType,
  type GraphQLSchema,
  isEnumType,
  isInputObjectType,
  isListType,
  isValueNode,
  Kind,
  OperationTypeNode,
  typeFromAST,
  TypeInfo,
  validateInputValue,
  type VariableDefinitionNode,
  visit,
  visitWithTypeInfo,
} from "graphql"
import type { Plugin } from "graphql-yoga"
import { isPlainObject, MAX_PROBLEMS } from "../../core/model/for-server.ts"
import { withoutInput } from "./hide-input.ts"
import { locationOf } from "./locations.ts"

/** The code of every mistake that the schema reveals, whether it is in the operation or in a variable. */
const VALIDATION_FAILED = "GRAPHQL_VALIDATION_FAILED"

/** Gives that code to an error that has none. Only the executor's checks of variables and arguments make such errors. */
export const withCode = (error: GraphQLError): GraphQLError => {
  error.extensions["code"] ??= VALIDATION_FAILED
  return error
}

type Path = ReadonlyArray<string | number>

const pathText = (path: Path): string =>
  path.map((step, i) => (typeof step === "number" ? `[${step}]` : i === 0 ? step : `.${step}`)).join("")

const namesOf = (members: ReadonlyArray<{ readonly name: string }>): string =>
  members.map(({ name }) => name).join(", ")

/** The fixes for GraphQL's own scalars. Ours say what they accept in their errors. */
const SCALAR_FIXES: Readonly<Record<string, string>> = {
  Int: "Write a whole number without quotes.",
  Float: "Write a number without quotes.",
  Boolean: "Write true or false without quotes.",
  String: "Write one text in quotes.",
  ID: "Write one text in quotes.",
}

/** What to write where a value of this type belongs. An object that was given as one has a missing or unknown key. */
const fixFor = (expected: GraphQLInputType, isObject: boolean): string | undefined => {
  const type = getNamedType(expected)
  if (isEnumType(type)) return `Use one of ${namesOf(type.getValues())}.`
  if (!isInputObjectType(type)) return SCALAR_FIXES[type.name]
  return `${isObject ? "" : "Write an object in braces. "}Its keys can be ${namesOf(Object.values(type.getFields()))}.`
}

const INT_RANGE = "Write a number between -2,147,483,648 and 2,147,483,647."

/** An error's message without its input, and with the fix unless it has one. */
const explained = (error: GraphQLError, type: GraphQLInputType, isObject: boolean): string => {
  const { message } = withoutInput(error)
  if (/\bquotes\.$/.test(message)) return message
  const fix = message.includes("non 32-bit") ? INT_RANGE : fixFor(type, isObject)
  return fix === undefined ? message : `${message}${/[.?]$/.test(message) ? "" : "."} ${fix}`
}

/** What a node adds to the path of the values in it, if anything. `key` is its place in its parent. */
const stepOf = (node: ASTNode, key: unknown): string | number | undefined => {
  if (node.kind === Kind.ARGUMENT || node.kind === Kind.OBJECT_FIELD) return node.name.value
  if (node.kind === Kind.VARIABLE_DEFINITION) return `$${node.variable.name.value}`
  return isValueNode(node) && typeof key === "number" ? key : undefined
}

/** The kind of operation that has a field at its root. */
const operationWith = (schema: GraphQLSchema, field: string): OperationTypeNode | undefined =>
  Object.values(OperationTypeNode).find((kind) => schema.getRootType(kind)?.getFields()[field] !== undefined)

/** Explains the errors of validation that are about a value in the operation's text, or about the kind of operation. */
const explainLiterals = (schema: GraphQLSchema, document: DocumentNode, errors: ReadonlyArray<GraphQLError>) => {
  // An error may have a copy of its node, which has the same location.
  const byLocation = Map.groupBy(errors, ({ nodes }) => (nodes?.length === 1 ? locationOf(nodes[0]!) : null))
  const errorsAt = (node: ASTNode) => byLocation.get(locationOf(node)) ?? []
  const messages = new Map<GraphQLError, string>()
  const types = new TypeInfo(schema)
  const path: Array<string | number> = []
  const isRoot = (type: unknown) => Object.values(OperationTypeNode).some((kind) => schema.getRootType(kind) === type)
  const enter = (node: ASTNode, key: unknown): void => {
    const step = stepOf(node, key)
    if (step !== undefined) path.push(step)
    if (node.kind === Kind.FIELD && types.getFieldDef() == null && isRoot(types.getParentType())) {
      const kind = operationWith(schema, node.name.value)
      const message = `"${node.name.value}" is a ${kind}. Begin the operation with the word "${kind}".`
      if (kind !== undefined) for (const error of errorsAt(node)) messages.set(error, message)
    }
    const isKey = node.kind === Kind.OBJECT_FIELD
    if (!isKey && (!isValueNode(node) || node.kind === Kind.VARIABLE)) return
    // At a list, the input type is already that of its items.
    const type = isKey || node.kind === Kind.LIST ? types.getParentInputType() : types.getInputType()
    for (const error of errorsAt(node)) {
      const message =
        type == null ? withoutInput(error).message : explained(error, type, isKey || node.kind === Kind.OBJECT)
      messages.set(error, `${pathText(path)}: ${message}`)
    }
  }
  const leave = (node: ASTNode, key: unknown): void => {
    if (stepOf(node, key) !== undefined) path.pop()
  }
  visit(document, visitWithTypeInfo(types, { enter, leave }))
  return errors.map((error) => {
    const message = messages.get(error)
    const { nodes = null, extensions } = error
    return message === undefined ? withoutInput(error) : new GraphQLError(message, { nodes, extensions })
  })
}

/** Explains the errors of validation and hides their input. They do not pass `maskError` on every transport. */
export const explainValidation: Plugin = {
  // Yoga caches the result, and a hook after the validation would explain that again each time.
  onValidate: ({ validateFn, setValidationFn }) =>
    setValidationFn((schema, document, ...rest) => {
      const errors = validateFn(schema, document, ...rest)
      return errors.length === 0 ? errors : explainLiterals(schema, document, errors)
    }),
}

/** The type at a path into a value. GraphQL takes a single item in place of a list, so a list may have no step. */
const typeAt = (type: GraphQLInputType, [step, ...rest]: Path): GraphQLInputType => {
  if (step === undefined) return type
  const inner = getNullableType(type)
  if (isListType(inner)) return typeAt(inner.ofType, typeof step === "number" ? rest : [step, ...rest])
  return isInputObjectType(inner) ? typeAt(inner.getFields()[step]!.type, rest) : type
}

/** The part of a variable's value at a path that graphql-js has reported. */
const valueAt = (value: unknown, path: Path): unknown =>
  path.reduce((parent, step) => (parent as Record<string | number, unknown>)[step], value)

const errorsOfVariable = (schema: GraphQLSchema, definition: VariableDefinitionNode, given: unknown) => {
  const name = definition.variable.name.value
  const type = typeFromAST(schema, definition.type) as GraphQLInputType
  const errors: Array<GraphQLError> = []
  const enough = new Error("enough errors were found")
  try {
    validateInputValue(given, type, (error, path) => {
      const place = path.length === 0 ? "" : ` at "${pathText([name, ...path])}"`
      const problem = explained(error, typeAt(type, path), isPlainObject(valueAt(given, path)))
      const options = { nodes: definition, extensions: { code: VALIDATION_FAILED } }
      errors.push(new GraphQLError(`Variable "$${name}" got invalid value ***${place}; ${problem}`, options))
      if (errors.length === MAX_PROBLEMS) throw enough
    })
  } catch (error) {
    if (error !== enough) throw error
  }
  return errors
}

/**
 * The first errors in the variables that were given. They are found before the executor runs, which would quote a whole
 * object for each of its wrong keys.
 */
export const wrongVariables = ({ schema, document, operationName, variableValues }: ExecutionArgs) => {
  const errors: Array<GraphQLError> = []
  for (const definition of getOperationAST(document, operationName)?.variableDefinitions ?? []) {
    const name = definition.variable.name.value
    if (errors.length < MAX_PROBLEMS && variableValues != null && Object.hasOwn(variableValues, name))
      errors.push(...errorsOfVariable(schema, definition, variableValues[name]))
  }
  return errors
}
