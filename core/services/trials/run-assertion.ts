import { Console, Effect, Result } from "effect"
import { unobserved } from "../../history/backtest/run.ts"
import type { TestOutcome } from "../../history/tests/play.ts"
import { decodeTest, runTest, selectorWarning } from "../../history/tests/run.ts"
import { monitorOf, networkOf } from "../../history/tests/setting.ts"
import type { Problems } from "../../history/tests/subject.ts"
import { under } from "../../model/problem.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import { builtInSources } from "../../plugin/loader/builtin.ts"
import { Plugins } from "../../plugin/registry.ts"
import { withAddressRead } from "../resources/config-address.ts"
import { resolveTypedDefinitions } from "../resources/typed-definitions.ts"
import { type MonitorAssertion, TestFailed } from "./assert-monitor.ts"

const inMonitor = (problems: Problems) => under("monitor", problems)

const moduleFor = Effect.fnUntraced(function* ({
  selector,
}: MonitorDefinition): Effect.fn.Return<string, Problems, Plugins> {
  const plugins = yield* Plugins
  const sources = [...new Set(plugins.reports.flatMap(({ name }) => plugins.source(name) ?? []))]
  const fitting = sources.filter(
    (source) => sources.length === 1 || Result.isSuccess(decodeConfig(source.selector, selector)),
  )
  // A source of pending events shares its selectors with that of the chain, which is the usual one.
  const [only, other] = fitting.length > 1 ? fitting.filter(({ resumable }) => resumable) : fitting
  if (only !== undefined && other === undefined) return only.name
  const names = (fitting.length > 0 ? fitting : sources).map(({ name }) => name).join(", ")
  const message = `the selector fits ${fitting.length > 0 ? "several sources" : "no source"}; give { module }, which is one of ${names}`
  return yield* Effect.fail([{ path: "network", message }])
})

const run = Effect.fnUntraced(function* (
  { monitor, ...rest }: Omit<MonitorAssertion, "plugins" | "network">,
  network: MonitorAssertion["network"],
) {
  const written = yield* Effect.mapError(withAddressRead(monitor), ({ problems }) => inMonitor(problems))
  const definition = yield* Effect.mapError(monitorOf(written), inMonitor)
  const test = yield* Effect.fromResult(decodeTest({ ...rest, monitor: definition.id }))
  const input = { ...(network ?? { module: yield* moduleFor(definition) }), id: definition.network }
  const source = yield* Effect.mapError(networkOf(input), (problems) => under("network", problems))
  const warning = selectorWarning({ definition, ...source })
  if (warning !== null) yield* Console.warn(`blockwatcher: ${warning}`)
  return yield* runTest({ definition, ...source, locate: inMonitor }, test)
})

/** Loads the plugins of a test, including the one that a network from `defineNetwork` brings along, and runs it. */
const runWithPlugins = Effect.fnUntraced(function* ({ plugins: listed = [], network, ...test }: MonitorAssertion) {
  const program = { plugins: listed, resources: { networks: network === undefined ? [] : [network] } }
  const { options } = yield* Effect.mapError(
    resolveTypedDefinitions(program, { isTest: true }),
    ({ problems }) => problems,
  )
  const { plugins, resources } = options
  const directories = plugins.some(({ kind }) => kind === "source") ? [] : [builtInSources]
  return yield* Effect.provide(
    run(test, resources.networks[0]),
    Plugins.layer({ plugins, directories, isEmbedded: true }),
  )
})

export const runAssertion = (assertion: MonitorAssertion): Promise<ReadonlyArray<TestOutcome>> =>
  runWithPlugins(assertion).pipe(
    Effect.mapError((problems) => new TestFailed({ problems })),
    unobserved,
    Effect.runPromise,
  )
