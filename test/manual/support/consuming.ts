import { Effect } from "effect"
import { anvil } from "../../support/anvil.ts"
import { callData, StandardContracts } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { ALICE, BOB } from "./addresses.ts"

export const CONSUMING = "docs/guides/consuming.md"

/** A chain on which Alice has 1,000 units of the token of "Consume matches". */
export const chainWithToken = Effect.gen(function* () {
  const node = yield* anvil()
  const contracts = new StandardContracts(node)
  const token = yield* wait(() => contracts.token())
  yield* wait(() => contracts.send(token, "mint(address,uint256)", ALICE, 1000n))
  const payBob = (amount: bigint) =>
    wait(() =>
      contracts.transact({ account: ALICE, to: token, data: callData("transfer(address,uint256)", BOB, amount) }),
    )
  const reorg = wait(() => node.reorg(1).then(() => node.mine(1)))
  return { node, contracts, token, payBob, reorg }
})
