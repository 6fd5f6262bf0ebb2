import { Predicate } from "effect"
import type { Egress, SpareRequests } from "../../../../core/plugin/index.ts"
import {
  type Dialect,
  type Endpoint,
  makeClients as makeAnyClients,
  type RpcClient,
} from "../../../shared/json-rpc/index.ts"
import { parseBody } from "./body.ts"
import { makeDenialCheck } from "./denials.ts"
import { classify } from "./errors.ts"
import { refusalCheckOf } from "./refusal-checks.ts"

export type { Answer, Call, RpcClient, Unread } from "../../../shared/json-rpc/index.ts"

export const evmDialect: Dialect = {
  trivialCall: { method: "eth_chainId", params: [] },
  classify,
  parse: parseBody,
  // Packing and unpacking would slow down catching up from a node nearby.
  gzip: false,
  spansBlocks: ({ params: [filter] }) => Predicate.isObject(filter) && filter["fromBlock"] !== filter["toBlock"],
  makeDenialCheck,
  refusalCheckOf,
}

/** Makes the clients of EVM nodes. */
export const makeClients = (
  egress: Egress["Service"],
  endpoints: ReadonlyArray<Endpoint>,
  perSecond: number | undefined,
  spare: SpareRequests | null = null,
): ReadonlyArray<RpcClient> => makeAnyClients(egress, endpoints, evmDialect, perSecond, spare)
