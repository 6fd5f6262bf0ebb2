import { Effect, Result } from "effect"
import { compileMonitor, readSelector } from "../../definitions/compile/monitor.ts"
import { checkValues, readValue } from "../../flow/lists/changes.ts"
import { List } from "../../flow/lists/list.ts"
import { Lists } from "../../flow/lists/lists.ts"
import { MonitorLists } from "../../flow/lists/monitor-lists.ts"
import { sentenceProblems } from "../../flow/message/sentence.ts"
import type { EventShape } from "../../model/fields.ts"
import type { MonitorTest } from "../../model/monitor-test.ts"
import type { Problem } from "../../model/problem.ts"
import type { MonitorDefinition, NetworkDefinition } from "../../model/resource.ts"
import type { SourcePlugin } from "../../plugin/contract/source.ts"
import type { TestedMonitor } from "../backtest/scratch.ts"

export type Problems = ReadonlyArray<Problem>

/** What a test is run against. */
export interface TestSetting {
  readonly definition: MonitorDefinition
  readonly network: NetworkDefinition
  readonly plugin: SourcePlugin
  /** Says where the monitor's problems are. */
  readonly locate: (problems: Problems) => Problems
  /** Reads a list that the test does not give itself. The result is undefined if there is none. */
  readonly listOf?: (id: string) => Effect.Effect<List | undefined, Problems>
}

/** A monitor that is compiled for one test. */
export interface TestSubject extends TestedMonitor, Pick<TestSetting, "network" | "plugin"> {
  readonly shape: EventShape
}

export const listWith = (id: string, values: ReadonlyArray<string>): List => {
  const list = new List()
  list.apply({ seq: 1, list: id, kind: "add", lines: values.map(readValue).join("\n") })
  return list
}

export const subjectOf = Effect.fnUntraced(function* (
  { network, plugin, locate, listOf, ...setting }: TestSetting,
  own: MonitorTest["lists"] = {},
): Effect.fn.Return<TestSubject, Problems> {
  // A template's failures are kept by the identity of its definition, and must not reach the next test.
  const definition = { ...setting.definition }
  const all = new Lists()
  const lists = new MonitorLists(all, null)
  const active = yield* Effect.mapError(Effect.fromResult(compileMonitor(plugin, definition, lists)), locate)
  const ofMessage = definition.message === undefined ? [] : yield* sentenceProblems(definition.message)
  const problems = [...locate(ofMessage.map((message) => ({ path: "message", message })))]
  const usesOf = Map.groupBy(
    lists.uses.map((use) => ({ ...use, monitor: definition.id })),
    ({ list }) => list,
  )

  for (const [id, values] of Object.entries(own)) {
    const path = `lists.${id}`
    const uses = usesOf.get(id)
    const used = [...usesOf.keys()].join(", ") || "none"
    if (uses === undefined) problems.push({ path, message: `the monitor does not use this list; it uses ${used}` })
    else problems.push(...(yield* checkValues(path, values, { uses, addresses: [plugin.address] })))
    all.all.set(id, listWith(id, values))
  }
  for (const id of usesOf.keys()) {
    const list = all.all.get(id) ?? (listOf && (yield* listOf(id)))
    if (list !== undefined) all.all.set(id, list)
    else
      problems.push({
        path: "lists",
        message: `the monitor uses the list "${id}", which does not exist; give its values here`,
      })
  }
  if (problems.length > 0) return yield* Effect.fail(problems)
  const { shape } = Result.getOrThrow(readSelector(plugin, definition.selector))
  return { definition, active, network, plugin, shape }
})
