import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { ACCOUNT, anvil } from "./anvil.ts"

/** It loops until its gas runs out, so that reads arrive while it is mined. */
const SLOW_TRANSACTION = { account: ACCOUNT, data: "0x5b5f56", gas: 25_000_000n } as const

it.live.each(["on request", "by itself"])(
  "anvil returns the state of the requested block while it mines the next one %s",
  (how) =>
    Effect.flatMap(anvil(how === "on request" ? ["--no-mining"] : []), ({ client }) =>
      Effect.promise(async () => {
        const mine = async () => {
          await client.sendTransaction(SLOW_TRANSACTION)
          if (how === "on request") await client.mine({ blocks: 1 })
        }
        for (const blockNumber of [0n, 1n, 2n]) {
          const read = () => client.getBalance({ address: ACCOUNT, blockNumber })
          const balance = await read()
          const readUntilMined = async () => {
            while ((await client.getBlockNumber()) === blockNumber) assert.strictEqual(await read(), balance)
          }
          await Promise.all([mine(), readUntilMined()])
        }
      }),
    ),
)
