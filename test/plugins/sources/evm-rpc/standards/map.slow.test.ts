/* Tests the map of control against the chain: in each case of the table, and after each of its steps. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, getAddress, pad, zeroAddress, zeroHash } from "viem"
import { Secrets } from "../../../../../core/plugin/index.ts"
import { ACCOUNT, type Anvil, anvil } from "../../../../support/anvil.ts"
import { DAY, HOUR, THIEF, WALLET } from "../../../../support/constants.ts"
import { callData, StandardContracts } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { networkOf } from "../../../../support/watch-harness.ts"
import { makeSource, outside, secretsFrom } from "../driver.ts"
import { type Case, takeStep } from "./case.ts"
import { CASES } from "./cases.ts"

const STRANGER = `0x${"5a".repeat(20)}` as const

/** The delays that timelocks are offered: those of the cases, and a little less and more. */
const DELAYS = [60, HOUR, 2 * DAY, 3 * DAY].flatMap((seconds) => [seconds - 30, seconds + 30])

type Attempt = readonly [delay: number, to: Address, signature: string, ...args: ReadonlyArray<unknown>]

/** Finds by trial which accounts can do what a stranger cannot, each with the shortest delay that the chain accepts. */
const findActors = async (
  { client }: Anvil,
  { address, steps, guarded = [] }: Awaited<ReturnType<Case>>,
  isTimelock: boolean,
) => {
  const call = (from: Address, [, to, ...rest]: Attempt) =>
    client.call({ account: from, to, data: callData(...rest) }).then(
      ({ data }) => data,
      () => null,
    )
  const now = Number((await client.getBlock()).timestamp)
  const cooldown = Number(await call(STRANGER, [0, address, "txCooldown()"])) || 0
  const attemptsOf = (sender: Address): ReadonlyArray<Attempt> => [
    ...guarded.map((one): Attempt => [0, ...one]),
    // Whoever administers a timelock must be shown, but only its queue tells how soon it acts.
    ...steps.flatMap(([, , signature, ...args]): Array<Attempt> =>
      signature ? [[isTimelock ? Infinity : 0, address, signature, ...args]] : [],
    ),
    ...(isTimelock ? DELAYS : []).flatMap((delay): Array<Attempt> => [
      [
        delay,
        address,
        "schedule(address,uint256,bytes,bytes32,bytes32,uint256)",
        STRANGER,
        0,
        "0x",
        zeroHash,
        zeroHash,
        delay,
      ],
      [delay, address, "queueTransaction(address,uint256,string,bytes,uint256)", STRANGER, 0, "", "0x", now + delay],
    ]),
    [cooldown, address, "execTransactionFromModule(address,uint256,bytes,uint8)", STRANGER, 0, "0x", 0],
    [
      0,
      address,
      "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)",
      STRANGER,
      0,
      "0x",
      0,
      0,
      0,
      0,
      zeroAddress,
      zeroAddress,
      `${pad(sender)}${"00".repeat(32)}01`,
    ],
  ]
  const answersTo = (sender: Address) => Promise.all(attemptsOf(sender).map((attempt) => call(sender, attempt)))
  const ofStranger = await answersTo(STRANGER)
  const actors = new Map<string, number>()
  for (const sender of [ACCOUNT, THIEF, WALLET] as const) {
    const answers = await answersTo(sender)
    const delays = attemptsOf(sender).flatMap(([delay], i) =>
      answers[i] !== null && ofStranger[i] === null ? delay : [],
    )
    if (delays.length > 0) actors.set(getAddress(sender), Math.min(...delays))
  }
  return actors
}

for (const [kind, cases] of Object.entries(CASES).filter(([, { length }]) => length > 0))
  it.live(`${kind}: the map has whoever can run a guarded function, or says that its list is incomplete`, () =>
    Effect.gen(function* () {
      const chain = yield* anvil()
      const { inspect } = yield* makeSource(networkOf(chain.url).config)
      let found = 0
      for (const deploy of cases) {
        const deployed = yield* wait(() => deploy(new StandardContracts(chain), chain))
        const { address, governed = address, steps, hasHiddenActors } = deployed
        for (const step of [undefined, ...steps]) {
          if (step) yield* wait(() => takeStep(chain, address, step))
          const { parties = [] } = yield* inspect!(governed.toLowerCase(), { brief: false })
          const party = parties.find((one) => one.address === address)
          assert.isDefined(party, "the controller is on the map")
          const { powers, signers, threshold, mayObeyOthers } = party!
          const alone = [...powers, ...(threshold === 1 ? signers.map((holder) => ({ holder, delay: 0 })) : [])]
          for (const [actor, trueDelay] of yield* wait(() => findActors(chain, deployed, kind === "timelock"))) {
            const isShown = alone.some(({ holder, delay }) => holder === actor && (delay ?? 0) <= trueDelay)
            assert.isTrue(
              hasHiddenActors ? mayObeyOthers : isShown,
              `${actor} can act after ${step?.[0] ?? "the deployment"}`,
            )
            found++
          }
        }
      }
      // An account obeys only its own key, and a governor only votes.
      if (kind !== "account" && kind !== "governor") assert.isAbove(found, 0)
    }).pipe(Effect.provide(outside), Effect.provideService(Secrets, secretsFrom({}))),
  )
