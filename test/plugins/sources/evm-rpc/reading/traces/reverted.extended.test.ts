import { Effect } from "effect"
import { unmarkedReverts } from "../../../../../../server/devnet/simulated/faults/traces.ts"
import { live } from "../../live.ts"
import { follow, nodeWith, payingChain } from "./payments.ts"

live(
  "a payment inside a transaction whose receipt says that it reverted is no transfer, even if its trace shows no error",
  Effect.gen(function* () {
    const chain = payingChain(1)
    const { findsAll } = yield* follow(chain, yield* nodeWith(chain, unmarkedReverts()))
    yield* findsAll()
  }),
)
