import { assert } from "@effect/vitest"
import { Context, Effect } from "effect"
import type { Address, TransactionReceipt } from "viem"
import { Feed } from "../../../../core/index.ts"
import type { Message } from "../../../../core/plugin/index.ts"
import { Deployer, startSourcify } from "../../../support/protocols/deployer.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { idPart, networkOf, startWatchHarness } from "../../../support/watch-harness.ts"

/** Something that an admin or a user does, in one transaction. */
export type Act = () => Promise<TransactionReceipt>

/** Longer than the time between two readings of any getter that these tests change. */
const READING_SECONDS = 600

const wording = ({ title, text }: Message) => `${title}: ${text}`

const isOfSettings = ({ monitor }: Message) => monitor.includes("setting-changed")

/** A chain for real protocols, a Sourcify that knows them, and a server whose chat gets every message. */
export const startProtocolWatch = Effect.gen(function* () {
  const harness = yield* startWatchHarness()
  const deployer = new Deployer(harness.chain)
  const abi_services = { sourcify_url: yield* startSourcify(deployer) }
  yield* harness.resources().putNetwork(networkOf(harness.node.url, { abi_services }))

  /** Waits until all that has happened is judged and delivered. Returns every message about a match so far. */
  const delivered = Effect.gen(function* () {
    yield* harness.pass(READING_SECONDS)
    yield* harness.sampled
    const { items } = yield* Context.get(harness.runtime(), Feed).matches({ first: 1000 })
    const monitors = new Set(items.map(({ match }) => match.monitor))
    const told = Effect.sync(() => harness.messages.filter(({ monitor }) => monitors.has(monitor)))
    return yield* waitFor("the chat has every match", told, ({ length }) => length >= items.length)
  })

  let listed: ReadonlyArray<string> = []
  const isOfController = ({ monitor }: Message) =>
    monitor.includes("control-changed") || !listed.some((part) => monitor.includes(part))

  let seen = 0
  /** Returns the messages that have come since its last use. */
  const newMessages = Effect.map(delivered, (all) => {
    const fresh = all.slice(seen)
    seen = all.length
    return fresh
  })

  /** Runs an act, and returns the messages that it causes. */
  const messagesOf = (act: () => Promise<unknown>) => Effect.andThen(wait(act), newMessages)

  return {
    harness,
    deployer,
    messagesOf,
    /** Returns the addresses of a contract's direct controllers. */
    controllersOf: ({ address }: { readonly address: Address }) =>
      Effect.map(harness.resources().inspectAddress("n", address), ({ control = [] }) =>
        control.flatMap((step) => /^Its .*(0x\w{40})/.exec(step)?.[1] ?? []),
      ),
    /** Watches contracts by their names, with the defaults. */
    watch: Effect.fnUntraced(function* (contracts: Readonly<Record<string, { readonly address: Address }>>) {
      listed = Object.values(contracts).map(({ address }) => idPart(address))
      yield* harness.pass(60)
      yield* harness.putWatch(Object.entries(contracts).map(([name, { address }]) => ({ name, address })))
      assert.deepStrictEqual((yield* newMessages).map(wording), [])
    }),
    /** Checks that each act gives one warning of `setting-changed`, which matches the pattern and names the sender. */
    expectWarnings: Effect.fnUntraced(function* (acts: Readonly<Record<string, readonly [Act, RegExp]>>) {
      const wrong: Record<string, ReadonlyArray<string>> = {}
      for (const [name, [act, pattern]] of Object.entries(acts)) {
        const { from } = yield* wait(act)
        const messages = yield* newMessages
        const sender = new RegExp(`${from.slice(0, 6)}…${from.slice(-4)}`, "i")
        const isRight = (message: Message) =>
          isOfSettings(message) &&
          message.severity === "warning" &&
          pattern.test(wording(message)) &&
          sender.test(message.text)
        if (messages.length !== 1 || !messages.every(isRight)) wrong[name] = messages.map(wording)
      }
      assert.deepStrictEqual(wrong, {})
    }),
    /** Runs the acts of users, and returns the wording of what `setting-changed` reports, by the act's name. No controller's monitor may report one. */
    falseWarnings: Effect.fnUntraced(function* (acts: Readonly<Record<string, Act>>) {
      const reported: Record<string, ReadonlyArray<string>> = {}
      for (const [name, act] of Object.entries(acts)) {
        const messages = yield* messagesOf(act)
        assert.deepStrictEqual(messages.filter(isOfController).map(wording), [], name)
        if (messages.some(isOfSettings)) reported[name] = messages.filter(isOfSettings).map(wording)
      }
      return reported
    }),
  }
})

/** Checks that at most one in twenty acts was reported. */
export const assertRare = (reported: object, acts: object): void =>
  assert.isAtMost(Object.keys(reported).length, Object.keys(acts).length / 20, JSON.stringify(reported, null, 2))
