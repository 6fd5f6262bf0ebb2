import { assert } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Feed, Seeds } from "../../../../../core/index.ts"
import { seedYaml } from "../../../../../core/definitions/seeds/write.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { wait, waitFor } from "../../../../support/wait.ts"
import { startInspector } from "./inspector.ts"

/** An inspector whose presets stay in effect, and a test compares all that they say. */
export const startListening = Effect.gen(function* () {
  const inspector = yield* startInspector
  const { node, runtime, resources } = inspector
  /** Mines a block that is sampled, and waits until the network has read it. */
  const step = wait(async () => {
    await node.client.increaseTime({ seconds: 30 })
    await node.mine(1)
    return Number(await node.client.getBlockNumber())
  }).pipe(
    Effect.flatMap((head) => waitForCheckpoint(runtime, "local", head)),
    Effect.timeout("30 seconds"),
  )

  const watch = Effect.fnUntraced(function* (address: string, preset: string, values: object = {}) {
    yield* inspector.catchUp
    const monitors = yield* inspector.generate(address, preset, values)
    yield* Context.get(runtime, Seeds).apply(
      monitors.map(({ definition, comments }) => ({
        kind: "monitor",
        path: `monitors/${definition.id}.yaml`,
        text: seedYaml({ ...definition, sinks: [] }, comments),
      })),
    )
    yield* waitFor(
      `${preset} is in effect`,
      Effect.andThen(step, resources.monitors),
      (all) => all.every(({ effectiveFrom, error }) => effectiveFrom !== null && error === null),
      30_000,
    )
  })

  let heard = 0
  const news = Effect.map(Context.get(runtime, Feed).matches({ first: 200, after: null }), ({ items }) =>
    items.slice(heard),
  )

  /** The action must cause exactly these messages, each as `severity: text`. */
  const hear = Effect.fnUntraced(function* (action: () => Promise<unknown>, ...expected: Array<string | RegExp>) {
    yield* wait(action)
    yield* step
    const items = yield* waitFor(expected.join("\n"), news, ({ length }) => length >= expected.length, 20_000)
    heard += items.length
    const messages = yield* Effect.forEach(items, ({ match }) => resources.message(match))
    const texts = messages.map(({ severity, text }) => `${severity}: ${text}`)
    assert.deepStrictEqual<unknown>(
      texts,
      expected.map((one, i) => (typeof one !== "string" && one.test(texts[i]!) ? texts[i] : one)),
    )
    return messages
  })
  return { ...inspector, watch, hear }
})
