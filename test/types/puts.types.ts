/* Never run: `npm run types` checks it. The typed overload of a `put…` method must refuse nothing that `unknown` took. */
import type { ListSummary, MonitorDefinition, MonitorView, PutOptions, Resources, Started } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { Effect } from "effect"
import { expectTypeOf, vi } from "vitest"

type Effects = Resources["Service"]
type Promises = Started["resources"]
type PutName = Extract<keyof Effects, `put${string}`>

declare const effects: Effects
declare const promises: Promises
declare const parsed: unknown
declare const definition: MonitorDefinition
declare const view: MonitorView
declare const name: Exclude<PutName, "putList">

const typed = evmEvent({ id: "paid", network: "eth", event: "event Paid(uint256 value)" })

// Any input, and the same result from both overloads.
expectTypeOf(promises.putMonitor(parsed)).toEqualTypeOf<Promise<MonitorView>>()
expectTypeOf(promises.putMonitor(definition, { validateOnly: true })).toEqualTypeOf<Promise<MonitorView>>()
expectTypeOf(promises.putMonitor({ ...typed, enabled: false })).toEqualTypeOf<Promise<MonitorView>>()
expectTypeOf(promises.putList({ id: "ids", values: [1n] }, { ifRevision: "" })).toEqualTypeOf<Promise<ListSummary>>()
expectTypeOf(effects.putMonitor({ id: "m" })).toEqualTypeOf(effects.putMonitor(parsed))
expectTypeOf(effects.putList({ id: "l" })).toEqualTypeOf(effects.putList(parsed))
void [effects.putSink({ id: 1, misspelt: true }), promises.putSink(null), effects[name](parsed), promises[name](parsed)]
// @ts-expect-error The options are still checked.
void promises.putMonitor(definition, { validate: true })

// The method as a value.
expectTypeOf<Parameters<Effects[PutName]>[0]>().toBeUnknown()
expectTypeOf<Parameters<Promises[PutName]>[0]>().toBeUnknown()
expectTypeOf<Parameters<Promises["putMonitor"]>>().toEqualTypeOf<[input: unknown, options?: PutOptions | undefined]>()
expectTypeOf(Promise.resolve(parsed).then(promises.putMonitor)).toEqualTypeOf<Promise<MonitorView>>()
expectTypeOf(Effect.flatMap(Effect.succeed(parsed), effects.putMonitor)).toEqualTypeOf(effects.putMonitor(parsed))
expectTypeOf(promises.putMonitor.bind(promises)(parsed)).toEqualTypeOf<Promise<MonitorView>>()
export const put: (input: unknown) => Promise<unknown> = promises.putNetwork

// Implementations and mocks have one signature.
export const wrapped: Effects = {
  ...effects,
  putMonitor: (input, options) => {
    expectTypeOf(input).toBeUnknown()
    return effects.putMonitor(input, options)
  },
  putList: (input: unknown) => effects.putList(input),
}
export const mocked: Promises = {
  ...promises,
  putMonitor: vi.fn<Promises["putMonitor"]>(async () => view),
  putSink: (input) => {
    expectTypeOf(input).toBeUnknown()
    return promises.putSink(input)
  },
}
vi.spyOn(promises, "putMonitor").mockResolvedValue(view)
