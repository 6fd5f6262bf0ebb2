import { Schema } from "effect"
import { between, hasNodeUrl, nodeFields, pollIntervalField, startField } from "../../shared/json-rpc/config.ts"
import { CHAIN_NAMES } from "./chains.ts"

export const Config = Schema.Struct({
  chain: Schema.Literals(CHAIN_NAMES).annotateKey({ description: "The chain that every node must serve." }),
  ...nodeFields,
  confirmations: Schema.optionalKey(between(0, 100_000)).annotateKey({
    description:
      "How many blocks must follow a block before it is read; 0 is what wallets call one confirmation. By default an hour's worth, which is 5 on Bitcoin, 23 on Litecoin and 59 on Dogecoin, or 0 on regtest.",
  }),
  start: startField(/^[0-9a-fA-F]{64}$/),
  poll_interval_ms: pollIntervalField(5000),
}).check(hasNodeUrl)
export type Config = typeof Config.Type
