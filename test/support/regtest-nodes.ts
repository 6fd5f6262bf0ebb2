import { Effect } from "effect"
import { findBitcoind } from "./bitcoind-program.ts"
import { freePort } from "./free-port.ts"
import { launchProgram, temporaryFolder } from "./process.ts"
import { programPath } from "./programs.ts"
import { waitFor } from "./wait.ts"

/** A chain of its own, without any peer. */
const ISOLATED = [
  "-regtest",
  "-listen=0",
  "-connect=0",
  "-dnsseed=0",
  "-discover=0",
  "-listenonion=0",
  "-networkactive=0",
  "-rpcbind=127.0.0.1",
  "-rpcallowip=127.0.0.1",
]

export const NODE_PASSWORD = "s3cretPassw0rd"

const LOGIN = `watcher:${NODE_PASSWORD}`

/** So many blocks must follow a mined coin before it can be spent. */
const MATURITY = 100

/** `bech32m` is Taproot. */
export type AddressType = "legacy" | "p2sh-segwit" | "bech32" | "bech32m" | "mweb"

/** The wallet that mines and pays. */
const OWN_WALLET = "test"

/**
 * Starts a node of Bitcoin Core's family on a chain of its own. Its wallet has coins to spend. `url` holds the login.
 *
 * @param command the program, and the options that only it needs
 */
const startNode = Effect.fnUntraced(function* (command: ReadonlyArray<string>) {
  const folder = yield* temporaryFolder
  const port = yield* Effect.promise(freePort)
  const [user, password] = LOGIN.split(":")
  const own = [`-datadir=${folder}`, `-rpcport=${port}`, `-rpcuser=${user}`, `-rpcpassword=${password}`]
  const quick = ["-keypool=5", "-dbcache=4", "-par=1"]
  const node = yield* launchProgram([...command, ...ISOLATED, "-fallbackfee=0.0001", ...own, ...quick], {
    cwd: folder,
    env: { HOME: folder },
  })

  const attempt = <A>(method: string, params: ReadonlyArray<unknown>, wallet = OWN_WALLET) =>
    Effect.tryPromise(async () => {
      const answer = await fetch(`http://127.0.0.1:${port}/wallet/${wallet}`, {
        method: "POST",
        headers: { authorization: `Basic ${btoa(LOGIN)}` },
        body: JSON.stringify({ id: 1, method, params }),
      })
      const { result, error } = (await answer.json()) as { result: A; error: unknown }
      if (error !== null) throw new Error(`${method}: ${JSON.stringify(error)}`)
      return result
    })
  /** Returns a function that calls the node, and that gives the calls of wallets to this one. */
  const callsTo =
    (wallet: string) =>
    <A = any>(method: string, ...params: ReadonlyArray<unknown>): Effect.Effect<A> =>
      attempt<A>(method, params, wallet).pipe(Effect.catch(({ cause }) => Effect.die(cause)))
  const call = callsTo(OWN_WALLET)

  yield* waitFor("the node answers", Effect.isSuccess(attempt("getblockcount", [])), (isUp) => isUp || node.hasEnded())
  if (node.hasEnded()) return yield* Effect.die(new Error(`${command[0]} ended: ${node.output.stderr}`))
  yield* call("createwallet", OWN_WALLET)

  /** A new address of the node's wallet. */
  const newAddress = (type: AddressType = "bech32") => call<string>("getnewaddress", "", type)
  /** Mines the pending transactions, and returns the hashes. Each call pays a new address, so a fork differs. */
  const mine = (blocks = 1) =>
    Effect.flatMap(newAddress(), (miner) => call<ReadonlyArray<string>>("generatetoaddress", blocks, miner))
  yield* mine(MATURITY + 10)

  return {
    url: `http://${LOGIN}@127.0.0.1:${port}`,
    call,
    /** Creates another wallet, and returns its `call`. */
    newWallet: (name: string, { isWatchOnly = false } = {}) =>
      Effect.as(call("createwallet", name, isWatchOnly), callsTo(name)),
    newAddress,
    mine,
    height: call<number>("getblockcount"),
    /** Sends whole coins, such as `"1.5"`, and returns the txid. */
    pay: (address: string, coins: string) => call<string>("sendtoaddress", address, coins),
    /** Replaces the last `depth` blocks with one more, which are empty. Their payments are pending again, up to ten blocks deep. */
    fork: Effect.fnUntraced(function* (depth: number) {
      const first = (yield* call<number>("getblockcount")) - depth + 1
      yield* call("invalidateblock", yield* call("getblockhash", first))
      const miner = yield* newAddress()
      for (let i = 0; i <= depth; i++) yield* call("generateblock", miner, [])
    }),
  }
})

export type RegtestNode = Effect.Success<ReturnType<typeof startNode>>

/** Starts Litecoin Core, for the chain `litecoin-regtest`. Block 432 can be mined only after a payment to an `mweb` address. */
export const startLitecoind = (args: ReadonlyArray<string> = []) =>
  Effect.suspend(() => startNode([programPath("litecoind"), ...args]))

/** Starts the optional `bitcoind`, for the chain `bitcoin-regtest`. Skip the test unless `findBitcoind` finds one. */
export const startBitcoind = (args: ReadonlyArray<string> = []) =>
  Effect.suspend(() => {
    const { path, isKnots } = findBitcoind()!
    // Knots relays fewer kinds of transactions than Core by default.
    return startNode([path, "-natpmp=0", ...(isKnots ? ["-corepolicy"] : []), ...args])
  })

/** A program that the slow tests run on, and what differs on its chain. */
export interface NodeKind {
  readonly title: "Litecoin" | "Bitcoin"
  readonly chain: "litecoin-regtest" | "bitcoin-regtest"
  readonly unit: string
  /** What its SegWit addresses begin with. */
  readonly segwitPrefix: string
  /** The types of addresses from which its wallet can spend. */
  readonly addressTypes: ReadonlyArray<AddressType>
  readonly start: typeof startLitecoind
  readonly isMissing: boolean
}

/** Lists both programs. This runs `bitcoind` to ask for its version, so only integration and slow tests may call it. */
export const nodeKinds = (): ReadonlyArray<NodeKind> => [
  {
    title: "Litecoin",
    chain: "litecoin-regtest",
    unit: "LTC",
    segwitPrefix: "rltc1",
    addressTypes: ["legacy", "p2sh-segwit", "bech32"],
    start: startLitecoind,
    isMissing: false,
  },
  {
    title: "Bitcoin",
    chain: "bitcoin-regtest",
    unit: "BTC",
    segwitPrefix: "bcrt1",
    addressTypes: ["legacy", "p2sh-segwit", "bech32", "bech32m"],
    start: startBitcoind,
    isMissing: findBitcoind() === undefined,
  },
]

/** Gives a node the blocks of another from the height `first` on, as a peer would. */
export const copyChain = Effect.fnUntraced(function* (from: RegtestNode, to: RegtestNode, first: number) {
  for (let height = first, last = yield* from.height; height <= last; height++)
    yield* to.call("submitblock", yield* from.call("getblock", yield* from.call("getblockhash", height), false))
})

/** One transaction with two outputs to an address, which the node's own calls refuse to make. */
export const payTwice = Effect.fnUntraced(function* (node: RegtestNode, address: string) {
  const stand = yield* node.newAddress()
  const [from, to] = yield* Effect.forEach([stand, address], (one) => node.call("getaddressinfo", one))
  const raw = yield* node.call("createrawtransaction", [], [{ [address]: "0.5" }, { [stand]: "0.5" }])
  const funded = yield* node.call("fundrawtransaction", raw)
  const signed = yield* node.call(
    "signrawtransactionwithwallet",
    funded.hex.replace(from.scriptPubKey, to.scriptPubKey),
  )
  return yield* node.call<string>("sendrawtransaction", signed.hex)
})
