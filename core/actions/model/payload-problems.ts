import type { SchemaAST, SchemaIssue } from "effect"
import type { Problem } from "../../model/problem.ts"
import { expected } from "../../plugin/config/decode-expected.ts"

/** Whether a key of an object comes from the data and not from its schema, as in a record by e-mail address. */
const isKeyOfRecord = (ast: SchemaAST.AST, key: PropertyKey | undefined): boolean =>
  ast._tag === "Objects" && !ast.propertySignatures.some(({ name }) => name === key)

/** Lists a payload's problems by field and rule. Values and the keys of records are omitted, because they may be sensitive. */
export const payloadProblems = (issue: SchemaIssue.Issue, path: ReadonlyArray<string> = []): ReadonlyArray<Problem> => {
  switch (issue._tag) {
    case "Pointer":
      return payloadProblems(issue.issue, [...path, ...issue.path.map(String)])
    case "Encoding":
      return payloadProblems(issue.issue, path)
    case "Composite":
      return issue.issues.flatMap((inner) =>
        inner._tag === "Pointer" && isKeyOfRecord(issue.ast, inner.path[0])
          ? payloadProblems(inner.issue, [...path, "*"])
          : payloadProblems(inner, path),
      )
    case "Filter":
      return [at(path, `must be ${ruleOf(issue.filter.annotations) ?? "what a check of its schema accepts"}`)]
    case "AnyOf":
    case "InvalidType":
      return [at(path, `must be ${expected(issue.ast)}`)]
    case "OneOf":
      return [at(path, `must be exactly one of ${expected(issue.ast)}`)]
    case "InvalidValue":
      return [at(path, `must be ${ruleOf(issue.annotations) ?? "a valid value"}`)]
    case "MissingKey":
      return [at(path, "is missing")]
    case "UnexpectedKey":
      return [at(path, "is not a field of the schema")]
    case "Forbidden":
      return [at(path, "cannot be checked")]
  }
}

const at = (path: ReadonlyArray<string>, message: string): Problem => ({ path: path.join("."), message })

const ruleOf = (annotations: object | undefined): string | undefined => {
  const rule = (annotations as { readonly expected?: unknown } | undefined)?.expected
  return typeof rule === "string" ? rule : undefined
}
