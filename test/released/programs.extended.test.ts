/* Deposits, payouts, embedding and plugins as 0.13.0 documented them. programs.slow.test.ts has the other programs. */
import { rerunFor } from "./rerun.ts"

rerunFor("0.13.0", [
  "examples/actions.test.ts",
  "examples/chain-source.test.ts",
  "examples/credit.extended.test.ts",
  "examples/embed.extended.test.ts",
  "examples/plugins.test.ts",
  "examples/shop.test.ts",
  "examples/small-exchange.extended.test.ts",
  "manual/deposits.slow.test.ts",
  "manual/embedding.slow.test.ts",
  "manual/payouts.slow.test.ts",
  "plugins/shared/json-rpc/documented.test.ts",
])
