import { Predicate, Result } from "effect"
import type { EventShape } from "../../model/fields.ts"
import type { ListUse } from "../../model/lists.ts"
import { type Problem, under } from "../../model/problem.ts"
import type { GateExpressions } from "../../rules/gates/observation.ts"
import type { SelectorDescription, SourcePlugin } from "../../plugin/contract/source.ts"
import {
  type CompiledKey,
  compileDistinct,
  compileKey,
  distinctSyntax,
  keyOfText,
  keySyntax,
  parseKey,
} from "../../rules/gates/key.ts"
import { type CompiledPredicate, compilePredicate, predicateSyntax } from "../../rules/predicate/predicate.ts"
import { limitOf } from "../../rules/gates/resolve-gate.ts"
import { listFormatOf } from "../../rules/predicate/shared-lists.ts"
import { compileSummand, summandSyntax } from "../../rules/gates/summand.ts"

/** A gate as it was written. Its expressions are checked even if other fields are invalid. */
export type WrittenGate = { readonly [field: string]: unknown }

const SYNTAX = {
  by: keySyntax,
  distinct: distinctSyntax,
  resolves: predicateSyntax,
  repeatWhen: predicateSyntax,
  criticalWhen: predicateSyntax,
  opens: predicateSyntax,
  of: summandSyntax,
}

/** Whether a key of a gate holds an expression about events. */
export const isGateExpression = (key: string): boolean => Object.hasOwn(SYNTAX, key)

const limitProblems = ({ above }: WrittenGate): ReadonlyArray<Problem> => {
  const limit = typeof above === "string" ? limitOf(above) : null
  return limit !== null && "problems" in limit ? under("gate.above", limit.problems) : []
}

/** Reports a gate that needs times which the plugin does not tell. */
export const timeProblems = (plugin: SourcePlugin, gate: WrittenGate): ReadonlyArray<Problem> => {
  const timed = gate["type"] === "absence" ? "absence" : gate["repeat"] === undefined ? null : "repeat"
  if (plugin.eventTime && (timed === null || plugin.blockTimes === true)) return []
  const reason = plugin.eventTime
    ? `${timed} needs to know the time when no event comes, and ${plugin.name} does not tell it`
    : `a gate needs event time, and the events of ${plugin.name} have none`
  return [{ path: "gate", message: `cannot be used here: ${reason}` }]
}

/** Reports an alert gate without `by` on a selector with `each`, whose members would all share one alert. */
export const sharedAlertProblems = (gate: WrittenGate, shape: SelectorDescription): ReadonlyArray<Problem> => {
  const { type, by } = gate
  const hasMembers = shape.samples === true && "key" in shape.fields.fields
  if (!hasMembers || typeof by === "string" || (type !== "edge" && type !== "absence")) return []
  const effect =
    type === "edge" ? "which each of them fires and resolves" : "so a hit of one hides the silence of another"
  return [{ path: "gate.by", message: `is missing: all members share one alert, ${effect}; add "by": "key"` }]
}

/** Checks only the syntax of a gate's expressions, which needs no event shape. */
export const gateSyntax = (gate: WrittenGate): ReadonlyArray<Problem> => [
  ...limitProblems(gate),
  ...Object.entries(SYNTAX).flatMap(([field, check]) => {
    const source = gate[field]
    return typeof source === "string" ? under(`gate.${field}`, check(source)) : []
  }),
]

/**
 * How the members of a gate's `keys` list are checked and encoded. One that no event can have as its key is refused,
 * because it would fire and never resolve.
 */
const membersFor = ({ type }: CompiledKey, { address }: EventShape): Omit<ListUse, "list" | "path"> => {
  const format = listFormatOf(type, address) ?? {}
  const { checkStrictly } = format
  switch (type.kind) {
    case "address":
      return format
    case "int":
      return { check: (value) => (/^(0|-?[1-9]\d*)$/.test(value) ? null : "a decimal integer"), checkStrictly }
    case "bool":
      return { check: (value) => (/^(true|false)$/.test(value) ? null : "true or false") }
    default:
      return { encode: keyOfText, checkStrictly: checkStrictly ?? format.check }
  }
}

/** Reports a threshold that needs more values than its `distinct` can have, and so would never match. */
const distinctProblems = (
  { distinct, by, count }: WrittenGate,
  { type }: CompiledKey,
  shape: EventShape,
): ReadonlyArray<Problem> => {
  const source = String(distinct).trim()
  const refuse = (why: string) => [
    {
      path: "gate.distinct",
      message: `${why}, so it never has ${count} different values; write a field that differs between the hits, as in args.owner`,
    },
  ]
  if (typeof count !== "number" || count < 2) return []
  if (typeof by === "string" && by.trim() === source) return refuse("is the same as by")
  const withoutEvent = compileDistinct(source, {
    ...shape,
    fields: { kind: "record", fields: {} },
    listScope: undefined,
  })
  if (!("problems" in withoutEvent)) return refuse("is a constant")
  return type.kind === "bool" && count > 2 ? refuse("is true or false") : []
}

export const compileGate = (
  gate: WrittenGate,
  shape: EventShape,
): Result.Result<GateExpressions, ReadonlyArray<Problem>> => {
  const problems = [...limitProblems(gate)]
  const warnings: Array<string> = []
  const tolerated: Array<Problem> = []
  const expression = <A extends Pick<CompiledPredicate, "warnings" | "tolerated">>(
    field: keyof typeof SYNTAX,
    compile: (source: string, shape: EventShape) => A | { readonly problems: ReadonlyArray<Problem> },
  ): A | undefined => {
    const source = gate[field]
    if (typeof source !== "string") return undefined
    const { listScope } = shape
    const use = (list: ListUse) => listScope!.use({ ...list, path: `gate.${field}` })
    const compiled = compile(source, { ...shape, listScope: listScope && { use } })
    if ("problems" in compiled) return void problems.push(...under(`gate.${field}`, compiled.problems))
    warnings.push(...(compiled.warnings ?? []).map((text) => `gate.${field}: ${text}`))
    tolerated.push(...under(`gate.${field}`, compiled.tolerated ?? []))
    return compiled
  }
  const by = expression("by", compileKey)
  const list = Predicate.hasProperty(gate["keys"], "list") ? gate["keys"].list : undefined
  if (by !== undefined && typeof list === "string")
    shape.listScope?.use({ list, path: "gate.keys", ...membersFor(by, shape) })
  const distinct = expression("distinct", compileDistinct)
  if (distinct !== undefined) problems.push(...distinctProblems(gate, distinct, shape))
  const expressions: GateExpressions = {
    keyOf: by?.keyOf ?? (() => ""),
    formatKey: by?.type.kind === "address" ? shape.address.format : (key) => key,
    parseKey: (text) => (by === undefined ? null : parseKey(by.type, shape.address, text)),
    resolves: expression("resolves", compilePredicate)?.evaluate,
    repeatWhen: expression("repeatWhen", compilePredicate)?.evaluate,
    criticalWhen: expression("criticalWhen", compilePredicate)?.evaluate,
    opens: expression("opens", compilePredicate)?.evaluate,
    amountOf: expression("of", compileSummand)?.evaluate,
    distinctOf: distinct?.keyOf,
    warnings,
    tolerated,
  }
  return problems.length === 0 ? Result.succeed(expressions) : Result.fail(problems)
}
