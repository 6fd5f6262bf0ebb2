import { Effect } from "effect"
import type { Address } from "viem"
import payments from "../../support/contracts/Payments.json" with { type: "json" }
import { callData, type StandardContracts } from "../../support/standard-contracts.ts"

export const STEPS = "(uint8,address,uint256,bytes)[]"
export const [CALL, SELF_DESTRUCT, REVERT] = [0, 5, 6]

export type Step = readonly [operation: number, to: Address, value: bigint, data: string]

/** Deploys a contract that pays as it is told. Returns the function that makes it run some steps. */
export const deployPayer = Effect.fnUntraced(function* (contracts: StandardContracts) {
  const payer = yield* Effect.promise(() => contracts.deploy(payments.Payer, STEPS, []))
  const run = (steps: ReadonlyArray<Step>, value: bigint) =>
    Effect.promise(() => contracts.transact({ to: payer, data: callData(`run(${STEPS})`, steps), value }))
  return { payer, run }
})
