import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad, toEventSelector, toHex } from "viem"
import { Anvil } from "../../support/anvil.ts"
import { launchNode, temporaryFolder } from "../../support/process.ts"
import { wait, waitFor } from "../../support/wait.ts"

const ALICE = pad("0xa11ce", { size: 20 })

const paymentOf = (amount: number) => ({
  topics: [toEventSelector("Transfer(address,address,uint256)"), pad("0x01"), pad(ALICE)],
  data: pad(toHex(amount)),
})

it.live("a program on NestJS adds a customer, credits and reverts through its injected service, and stops", () =>
  Effect.gen(function* () {
    const anvil = yield* Effect.acquireRelease(
      wait(() => Anvil.start()),
      (started) => wait(() => started.stop()),
    )
    const token = yield* wait(() => anvil.deployEmitter())
    const cwd = yield* temporaryFolder
    const program = yield* launchNode([join(import.meta.dirname, "nestjs-program.ts"), anvil.url], { cwd, env: {} })
    const origin = () => /open (http\S+)\n/.exec(program.output.stdout)?.[1]
    yield* program.waitUntil("it listens", () => origin() !== undefined)
    const url = `${origin()}/customers/${ALICE}`
    const account = wait(async () => (await (await fetch(url)).json()) as { handled: number; balance: string })
    const balanceAfter = (count: number) =>
      Effect.map(
        waitFor(`${count} are handled`, account, ({ handled }) => handled === count),
        ({ balance }) => balance,
      )

    assert.strictEqual((yield* wait(() => fetch(url, { method: "POST" }))).status, 201)
    yield* wait(() => anvil.emit(token, [1, 10, 100].map(paymentOf)))
    yield* wait(() => anvil.emit(token, [1_000, 10_000].map(paymentOf)))
    assert.strictEqual(yield* balanceAfter(5), "11111")
    yield* wait(() => anvil.reorg(1).then(() => anvil.mine(1)))
    assert.strictEqual(yield* balanceAfter(7), "111")
    assert.strictEqual(yield* program.stop, 0)
  }),
)
