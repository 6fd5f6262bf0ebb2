import { Effect } from "effect"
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

export const LITECOIND_PASSWORD = "s3cretPassw0rd"

const LOGIN = `watcher:${LITECOIND_PASSWORD}`

/** So many blocks must follow a mined coin before it can be spent. */
const MATURITY = 100

export type AddressType = "legacy" | "p2sh-segwit" | "bech32" | "mweb"

/**
 * Starts a real Litecoin node, for the chain `litecoin-regtest`. Its wallet has coins to spend. `url` holds the login.
 * Block 432 can be mined only after a payment to an `mweb` address.
 */
export const startLitecoind = Effect.fnUntraced(function* (args: ReadonlyArray<string> = []) {
  const program = programPath("litecoind")
  const folder = yield* temporaryFolder
  const port = yield* Effect.promise(freePort)
  const [user, password] = LOGIN.split(":")
  const own = [`-datadir=${folder}`, `-rpcport=${port}`, `-rpcuser=${user}`, `-rpcpassword=${password}`]
  const quick = ["-keypool=5", "-dbcache=4", "-par=1"]
  const node = yield* launchProgram([program, ...ISOLATED, "-fallbackfee=0.0001", ...own, ...quick, ...args], {
    cwd: folder,
    env: { HOME: folder },
  })

  const attempt = <A>(method: string, params: ReadonlyArray<unknown>) =>
    Effect.tryPromise(async () => {
      const answer = await fetch(`http://127.0.0.1:${port}`, {
        method: "POST",
        headers: { authorization: `Basic ${btoa(LOGIN)}` },
        body: JSON.stringify({ id: 1, method, params }),
      })
      const { result, error } = (await answer.json()) as { result: A; error: unknown }
      if (error !== null) throw new Error(`${method}: ${JSON.stringify(error)}`)
      return result
    })
  const call = <A = any>(method: string, ...params: ReadonlyArray<unknown>): Effect.Effect<A> =>
    attempt<A>(method, params).pipe(Effect.catch(({ cause }) => Effect.die(cause)))

  yield* waitFor("litecoind answers", Effect.isSuccess(attempt("getblockcount", [])), (isUp) => isUp || node.hasEnded())
  if (node.hasEnded()) return yield* Effect.die(new Error(`litecoind ended: ${node.output.stderr}`))
  yield* call("createwallet", "test")

  /** A new address of the node's wallet. */
  const newAddress = (type: AddressType = "bech32") => call<string>("getnewaddress", "", type)
  /** Mines the pending transactions, and returns the hashes. Each call pays a new address, so a fork differs. */
  const mine = (blocks = 1) =>
    Effect.flatMap(newAddress(), (miner) => call<ReadonlyArray<string>>("generatetoaddress", blocks, miner))
  yield* mine(MATURITY + 10)

  return {
    url: `http://${LOGIN}@127.0.0.1:${port}`,
    call,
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

export type Litecoind = Effect.Success<ReturnType<typeof startLitecoind>>

/** One transaction with two outputs to an address, which the node's own calls refuse to make. */
export const payTwice = Effect.fnUntraced(function* (node: Litecoind, address: string) {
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
