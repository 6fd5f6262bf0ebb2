/*
 * Models of free plans and public nodes. Prices, limits and errors are from the providers' docs and their users' reports.
 * What is marked as a guess was found in neither.
 */
import type { MethodError } from "../../../server/devnet/simulated/methods.ts"

/** A refusal of one call. Its HTTP status counts only if no call of the request was served. */
export type Denial = MethodError & { readonly status?: number }

interface Limit {
  readonly max: number
  readonly denial: Denial
}

export interface Plan {
  /** The units of a method. `*` stands for all others. */
  readonly prices: Readonly<Record<string, number>> & { readonly "*": number }
  readonly quota?: (Limit & { readonly days: number }) | undefined
  /** A token bucket that holds `max` units. A method's weight is its price, unless it is named. */
  readonly rate?:
    | (Limit & { readonly perSecond: number; readonly weights?: Readonly<Record<string, number>> })
    | undefined
  /** A larger batch gets one error, or an error for each call. */
  readonly batch?: (Limit & { readonly errors: "one" | "each" }) | undefined
  /** Blocks in a request for logs. */
  readonly range?: { readonly max: number; readonly denial: (from: number, to: number) => Denial } | undefined
  /** Logs in an answer. */
  readonly results?: Limit | undefined
  readonly needsAddress?: Denial | undefined
  readonly noLogs?: Denial | undefined
  /** The newest blocks that have state. */
  readonly state?: Limit | undefined
  /** The newest blocks that have logs and receipts. */
  readonly history?: Limit | undefined
  /** Methods that it lacks. */
  readonly lacks: { readonly methods: RegExp; readonly denial: (method: string) => Denial }
}

const hex = (number: number) => `0x${number.toString(16)}`

const TRACES = /^(?:debug|trace)_/

const NO_TRACES: Plan["lacks"] = {
  methods: TRACES,
  denial: (method) => ({ code: -32601, message: `the method ${method} does not exist/is not available` }),
}

const FREE = { "*": 0 }

const PRUNED: Limit = {
  max: 128,
  denial: { code: -32000, message: `missing trie node ${"5e".repeat(32)} (path ) state is not available` },
}

const PERSONAL_TOKEN: Limit = {
  max: 128,
  denial: {
    status: 403,
    code: -32602,
    message: "Archive requests require a personal token. Get one at: https://www.allnodes.com/publicnode",
  },
}

export const PLANS = {
  alchemy: {
    prices: { "*": 20, eth_chainId: 0, net_version: 0, eth_blockNumber: 10, eth_call: 26, eth_getLogs: 60 },
    quota: {
      max: 30e6,
      days: 30,
      denial: {
        status: 403,
        code: -32600,
        message:
          "Monthly capacity limit exceeded. Visit https://dashboard.alchemyapi.io/settings/billing to upgrade your scaling policy for continued service.",
      },
    },
    rate: {
      perSecond: 300,
      max: 3000,
      weights: { eth_getBlockReceipts: 500 },
      denial: {
        status: 429,
        code: 429,
        message:
          "Your app has exceeded its compute units per second capacity. If you have retries enabled, you can safely ignore this message. If not, check out https://docs.alchemy.com/reference/throughput",
      },
    },
    // The text is a guess.
    batch: { max: 1000, errors: "one", denial: { status: 400, code: -32600, message: "Batch size is too large." } },
    range: {
      max: 10,
      denial: (from) => ({
        status: 400,
        code: -32600,
        message: `Under the Free tier plan, you can make eth_getLogs requests with up to a 10 block range. Based on your parameters, this block range should work: [${hex(from)}, ${hex(from + 9)}]. Upgrade to PAYG for expanded block range.`,
      }),
    },
    lacks: {
      methods: TRACES,
      denial: (method) => ({
        status: 400,
        code: -32600,
        message: `${method} is not available on the Free tier - upgrade to Pay As You Go, or Enterprise for access.`,
      }),
    },
  },
  infura: {
    prices: { "*": 80, eth_chainId: 5, net_version: 5, eth_getLogs: 255, eth_getBlockReceipts: 1000 },
    quota: { max: 3e6, days: 1, denial: { status: 402, code: 402, message: "Payment Required" } },
    // The burst is a guess.
    rate: { perSecond: 500, max: 2000, denial: { status: 429, code: 429, message: "Too Many Requests" } },
    range: {
      max: 10_000,
      denial: (from, to) => ({ code: -32602, message: `range ${to - from + 1} exceeds limit of 10000` }),
    },
    results: { max: 10_000, denial: { code: -32005, message: "query returned more than 10000 results" } },
    lacks: NO_TRACES,
  },
  quicknode: {
    prices: { "*": 20 },
    // The text is a guess.
    quota: { max: 10e6, days: 30, denial: { status: 429, code: -32003, message: "request limit reached" } },
    rate: {
      perSecond: 15 * 20,
      max: 15 * 20,
      denial: {
        status: 429,
        code: -32007,
        message: "15/second request limit reached - reduce calls per second or upgrade your account at quicknode.com",
      },
    },
    range: {
      max: 5,
      denial: () => ({
        status: 413,
        code: -32615,
        message: "eth_getLogs is limited to a 5 range, upgrade from discover plan at https://dashboard.quicknode.com",
      }),
    },
    lacks: { ...NO_TRACES, methods: /^trace_/ },
  },
  drpc: {
    prices: { "*": 20 },
    // The errors of the quota and the rate are guesses.
    quota: { max: 210e6, days: 30, denial: { status: 429, code: 15, message: "Too many request" } },
    rate: { perSecond: 2000, max: 120_000, denial: { status: 429, code: 15, message: "Too many request" } },
    batch: {
      max: 3,
      errors: "each",
      denial: {
        status: 500,
        code: 31,
        message:
          "Batch of more than 3 requests are not allowed on free tier, to use this feature register paid account at drpc.org",
      },
    },
    range: {
      max: 100,
      // The message still names the earlier limit.
      denial: () => ({ status: 400, code: 35, message: "ranges over 10000 blocks are not supported on free plan" }),
    },
    results: { max: 10_000, denial: { code: -32005, message: "query returned more than 10000 results" } },
    lacks: {
      methods: TRACES,
      denial: () => ({ status: 400, code: 35, message: "method is not available on freetier" }),
    },
  },
  publicnode: {
    prices: FREE,
    needsAddress: {
      code: -32701,
      message:
        "Please specify an address in your request or, to remove restrictions, order a dedicated full node here: https://www.allnodes.com/eth/host",
    },
    state: PERSONAL_TOKEN,
    history: PERSONAL_TOKEN,
    lacks: NO_TRACES,
  },
  base: {
    prices: FREE,
    batch: { max: 10, errors: "one", denial: { code: -32014, message: "maximum 10 calls in 1 batch" } },
    noLogs: { status: 429, code: -32011, message: "request limit reached" },
    lacks: NO_TRACES,
  },
  arb1: { prices: FREE, state: PRUNED, lacks: NO_TRACES },
  bnb: { prices: FREE, noLogs: { code: -32005, message: "limit exceeded" }, state: PRUNED, lacks: NO_TRACES },
} as const satisfies Record<string, Plan>

export type PlanName = keyof typeof PLANS

export const PLAN_NAMES = Object.keys(PLANS) as ReadonlyArray<PlanName>

export const priceOf = ({ prices }: Plan, method: string): number => prices[method] ?? prices["*"]
