import { Result } from "effect"
import { errorText } from "../base/error-text.ts"
import type { MonitorLists } from "../lists/monitor-lists.ts"
import { revisionOf } from "../model/canonical.ts"
import { eventRenderer } from "../model/event-json.ts"
import type { EventShape } from "../model/fields.ts"
import { observesMisses, windowOf } from "../model/gate.ts"
import { matchIdDeriver } from "../model/match-id.ts"
import { firstProblems, type Problem, under } from "../model/problem.ts"
import type { MonitorDefinition } from "../model/resource.ts"
import { Findings } from "../pipeline/findings.ts"
import type { ActiveMonitor } from "../pipeline/interest-versions.ts"
import type { GateExpressions } from "../pipeline/matcher.ts"
import { SkippedStatus } from "../pipeline/skipped.ts"
import { decodeConfig } from "../plugin/decode-config.ts"
import type { SelectorDescription, SourcePlugin } from "../plugin/source.ts"
import { type CompiledPredicate, compileMayMatch, compilePredicate, predicateSyntax } from "../predicate/predicate.ts"
import { resolveGate } from "../predicate/resolve-gate.ts"
import { compileGate, gateSyntax, sharedAlertProblems, timeProblems, type WrittenGate } from "./compile-gate.ts"

/** The revision of the fields that decide what a monitor matches. Only a change to these resets `effectiveFrom`. */
export const matchRevisionOf = ({ network, selector, predicate, gate }: MonitorDefinition): string =>
  revisionOf({ network, selector, predicate, gate: gate && resolveGate(gate) })

/** Calls the plugin's `describe`, and treats an exception as a refusal. */
const describe = (plugin: SourcePlugin, selector: unknown): ReturnType<SourcePlugin["describe"]> => {
  try {
    return plugin.describe(selector)
  } catch (error) {
    return { problems: [{ path: "", message: `the plugin ${plugin.name} threw an error for it: ${errorText(error)}` }] }
  }
}

/** The parts of a monitor that are compiled. Each is null if it is absent or invalid. */
export interface MonitorParts {
  readonly selector: MonitorDefinition["selector"] | null
  readonly predicate: string | null
  readonly gate: WrittenGate | null
}

interface CompiledParts {
  readonly selector: unknown
  readonly shape: EventShape & SelectorDescription
  readonly predicate: CompiledPredicate | null
  readonly gate: GateExpressions
}

type Compiled<A> = Result.Result<A, ReadonlyArray<Problem>>

/** What a selector yields. */
export const readSelector = (
  plugin: SourcePlugin,
  written: MonitorDefinition["selector"],
  lists?: MonitorLists,
): Compiled<Pick<CompiledParts, "selector" | "shape">> => {
  const selector = decodeConfig<unknown>(plugin.selector, written)
  if (Result.isFailure(selector)) return Result.fail(under("selector", selector.failure))
  const description = describe(plugin, selector.success)
  if ("problems" in description) return Result.fail(under("selector", firstProblems(description.problems)))
  for (const use of description.lists ?? []) lists?.use({ ...use, path: `selector.${use.path}` })
  return Result.succeed({
    selector: selector.success,
    shape: { ...description, address: plugin.address, listScope: lists },
  })
}

const LATE_ABSENCE: Problem = {
  path: "gate.type",
  message:
    "absence needs its events on time, but these wait for another network; use the gate edge with a predicate for the " +
    "bad state, or move the monitor to that network",
}

/** Compiles as much as possible. Without a valid selector, expressions get only a syntax check. */
const compileParts = (
  plugin: SourcePlugin | null,
  { selector, predicate, gate }: MonitorParts,
  lists?: MonitorLists,
): Compiled<CompiledParts> => {
  const noTime = plugin === null || gate === null ? [] : timeProblems(plugin, gate)
  const read = plugin === null || selector === null ? Result.fail([]) : readSelector(plugin, selector, lists)
  if (Result.isFailure(read)) {
    return Result.fail([
      ...read.failure,
      ...under("predicate", predicate === null ? [] : predicateSyntax(predicate)),
      ...noTime,
      ...gateSyntax(gate ?? {}),
    ])
  }
  const { shape } = read.success
  const test = predicate === null ? null : compilePredicate(predicate, shape)
  const expressions = compileGate(gate ?? {}, shape)
  const unfit = [...noTime, ...(gate?.type === "absence" && shape.peers?.length ? [LATE_ABSENCE] : [])]
  const gateProblems = [...unfit, ...(Result.isFailure(expressions) ? expressions.failure : [])]
  if (test !== null && "problems" in test) return Result.fail([...under("predicate", test.problems), ...gateProblems])
  if (Result.isFailure(expressions) || unfit.length > 0) return Result.fail(gateProblems)
  return Result.succeed({ ...read.success, predicate: test, gate: expressions.success })
}

/** The problems of a monitor that is incomplete, or whose network has no usable plugin. */
export const monitorProblems = (plugin: SourcePlugin | null, parts: MonitorParts): ReadonlyArray<Problem> =>
  Result.match(compileParts(plugin, parts), { onFailure: (problems) => problems, onSuccess: () => [] })

/** Compiles a monitor against the plugin of its network, or returns all its problems. */
export const compileMonitor = (
  plugin: SourcePlugin,
  definition: MonitorDefinition,
  lists: MonitorLists,
): Compiled<ActiveMonitor> => {
  const { id, network, selector, predicate } = definition
  const gate = definition.gate && resolveGate(definition.gate)
  const parts = compileParts(plugin, { selector, predicate, gate: gate && { ...definition.gate, ...gate } }, lists)
  const mayMatch = (shape: CompiledParts["shape"]) =>
    predicate !== null && (gate === null || !observesMisses(gate)) ? compileMayMatch(predicate, shape) : undefined
  return Result.map(parts, ({ selector: decoded, shape, predicate: test, gate: expressions }) => ({
    selector: decoded,
    // Lists are unknown to the source, because they may change between the read of an event and its match.
    mayMatch: mayMatch({ ...shape, listScope: undefined }),
    peers: shape.peers?.map((use) => ({ ...use, path: `selector.${use.path}` })),
    compiled: {
      id,
      matchRevision: matchRevisionOf(definition),
      predicate: test,
      mayMatch: lists.uses.length === 0 ? undefined : mayMatch(shape),
      gate: gate === null ? null : { gate, windowMs: windowOf(gate), ...expressions },
      lists: lists.uses.length === 0 ? undefined : lists,
      tolerated: [
        ...under("selector", shape.tolerated ?? []),
        ...under("predicate", test?.tolerated ?? []),
        ...(expressions.tolerated ?? []),
        ...sharedAlertProblems(gate ?? {}, shape),
      ],
      samples: shape.samples,
      render: eventRenderer(shape),
      matchId: matchIdDeriver(shape, { network, monitor: id }),
      findings: new Findings(),
      skipped: new SkippedStatus(),
    },
  }))
}
