import { encodeFunctionData, keccak256, parseAbi, toHex, zeroAddress, zeroHash } from "viem"
import * as chains from "viem/chains"
import { assert, describe, it } from "vitest"
import type { JsonObject } from "../../../../../core/plugin/index.ts"
import evmMempool from "../../../../../plugins/sources/evm-mempool/index.ts"
import { CHAINS } from "../../../../../plugins/sources/evm-rpc/chains/table.ts"
import {
  fieldsOf,
  HASH,
  logOf,
  messageOf,
  position,
  STRANGER,
  textOf,
  transferOf,
  TREASURY,
  VAULT,
} from "../../../../core/flow/message/rendering.ts"
import { USDC } from "../../../../support/constants.ts"

const ETH = `${10n ** 18n}`
const usdc = { symbol: "USDC", name: "USD Coin", decimals: 6 }
const noToken = { symbol: null, name: null, decimals: null }
const sent = { from: TREASURY, to: VAULT, value: ETH, status: "success", ...position }
const transaction = { kind: "transaction", input: "0x", creates: null, ...sent }
const call = {
  kind: "call",
  name: "transfer",
  signature: "transfer(address,uint256)",
  ...sent,
  to: USDC,
  value: "0",
  args: { to: STRANGER, value: "1500000" },
  token: usdc,
}
const grant = encodeFunctionData({
  abi: parseAbi(["function grantRole(bytes32, address)"]),
  args: [keccak256(toHex("PAUSER_ROLE")), STRANGER],
})
const approval = (value: string) =>
  logOf("Approval(address,address,uint256)", { src: TREASURY, guy: STRANGER, wad: value }, { token: usdc })

describe("an event whose monitor is gone", () => {
  it.each<[string, JsonObject]>([
    [
      "Transfer on 0xA0b8…eB48: 1,500,000 base units from Treasury to 0x7099…79C8",
      transferOf(1_500_000n, { token: { ...usdc, decimals: null } }),
    ],
    [
      "1.5 tokens from Treasury to 0x7099…79C8 (token Vault)",
      transferOf(1_500_000n, { address: VAULT, token: { ...noToken, decimals: 6 } }),
    ],
    ["Approval on Vault: Treasury lets 0x7099…79C8 spend 1.5 USDC", approval("1500000")],
    ["Approval on Vault: Treasury no longer lets 0x7099…79C8 spend its tokens", approval("0")],
    [
      "Withdrawn on Vault: assets 1,500,000; left is 7,000",
      logOf("Withdrawn(uint256)", { assets: "1500000" }, { token: usdc, reads: { left: "7000" } }),
    ],
    ["Ping on Vault", logOf("Ping()", {})],
    ["Set on Vault: #1 true, #0 0xabab…abab", logOf("Set(bytes32,bool)", { 0: HASH, 1: true })],
    [
      "Filled on Vault: order › maker Treasury, order › sizes [-1,000; 2], order › deadline 2023-11-14 22:13:20 UTC",
      logOf("Filled((address,int256[],uint256))", {
        order: { maker: TREASURY, sizes: ["-1000", "2"], deadline: "1700000000" },
      }),
    ],
    [
      "RoleRevoked on Vault: Treasury took the role DEFAULT_ADMIN_ROLE from 0x7099…79C8",
      logOf("RoleRevoked(bytes32,address,address)", { role: zeroHash, account: STRANGER, sender: TREASURY }),
    ],
    [
      "OwnershipTransferred on Vault: Treasury gave up ownership, and nobody has it now",
      logOf("OwnershipTransferred(address,address)", { a: TREASURY, b: zeroAddress }),
    ],
    [
      "MinDelayChange on Vault: the delay is now 0 s, was 2 d",
      logOf("MinDelayChange(uint256,uint256)", { a: "172800", b: "0" }),
    ],
    [
      "Swap on Vault: 7 of token1 in, 5 of token0 out to Treasury (base units)",
      logOf("Swap(address,uint256,uint256,uint256,uint256,address)", {
        sender: VAULT,
        a: "0",
        b: "7",
        c: "5",
        d: "0",
        to: TREASURY,
      }),
    ],
    ["Call of transfer on 0xA0b8…eB48 by Treasury: 1.5 USDC from Treasury to 0x7099…79C8", call],
    [
      "Call of transfer on 0xA0b8…eB48 by Treasury: to 0x7099…79C8, value 1,500,000",
      { ...call, via: "delegatecall", value: ETH },
    ],
    [
      "Call of deposit on Vault by Treasury with 1 ETH",
      { kind: "call", name: "deposit", signature: "deposit()", args: {}, ...sent },
    ],
    ["1 ETH from Treasury to Vault", transaction],
    ["Failed transfer of 1 ETH from Treasury to Vault", { ...transaction, status: "reverted" }],
    ["Call of function 0x12345678 on Vault by Treasury with 1 ETH", { ...transaction, input: "0x12345678" }],
    ["Call of grantRole(PAUSER_ROLE, 0x7099…79C8) on Vault by Treasury", { ...transaction, value: "0", input: grant }],
    ["Call of grantRole on Vault by Treasury", { ...transaction, value: "0", input: grant.slice(0, 80) }],
    [
      "Deployment of Vault by Treasury",
      { ...transaction, to: null, value: "0", input: "0x6080604052", creates: VAULT },
    ],
    [
      "1 ETH from a validator's withdrawal to Vault",
      { ...sent, kind: "native_transfer", via: "withdrawal", from: null, transaction: null },
    ],
    [
      "Block 12: 143 transactions, 12,000,000 of 30,000,000 gas used, base fee 7.5 gwei",
      {
        kind: "block",
        block: {
          ...position.block,
          transactions: 143,
          gas_used: "12000000",
          gas_limit: "30000000",
          base_fee_per_gas: "7500000000",
        },
      },
    ],
  ])("reads: %s", (text, event) => assert.strictEqual(textOf(event), text))
})

it("an indexed third argument is the id of an NFT, whatever its name and the token's decimals", () => {
  const selector = {
    kind: "event",
    event: "event Transfer(address indexed from, address indexed to, uint256 indexed value)",
  }
  assert.strictEqual(
    textOf(transferOf(1234n), { monitor: { selector } }),
    "Transfer on 0xA0b8…eB48: NFT #1234 from Treasury to 0x7099…79C8",
  )
})

it("a token's name from `names` is shown once if it equals the symbol", () => {
  const message = messageOf(transferOf(1_000_000n), { network: { names: { [USDC.toLowerCase()]: "USDC" } } })
  assert.strictEqual(message.text, "1 USDC from 0x1111…1111 to 0x7099…79C8")
  assert.strictEqual(fieldsOf(message)["Token"], `USDC (${USDC})`)
})

it("an included transaction shows who sent it", () => {
  const event = logOf("Ping()", {}, { transaction: { hash: HASH, from: STRANGER, to: VAULT, value: ETH, nonce: 7 } })
  assert.include(fieldsOf(messageOf(event)), { "Sent by": STRANGER, "Sent with": "1 ETH" })
})

describe("a sample", () => {
  const block = position.block

  it("puts what changed first, and says where each value was read", () => {
    const reads = {
      feed: { address: USDC, function: "function latest() view returns (uint80 round, int256 price)" },
      implementation: { storage: "$key", slot: 1, type: "address" },
    }
    const feed = { round: "1000", price: "5" }
    const event = {
      kind: "state",
      key: VAULT,
      reads: { feed, implementation: STRANGER },
      previous: { reads: { feed, implementation: TREASURY } },
      block,
    }
    const message = messageOf(event, { monitor: { selector: { kind: "state", each: { list: "proxies" }, reads } } })
    assert.strictEqual(
      message.text,
      "implementation is 0x7099…79C8, was Treasury on Vault; feed › round is 1000 on 0xA0b8…eB48; feed › price is 5 on 0xA0b8…eB48",
    )
    assert.include(fieldsOf(message), { implementation: STRANGER, "implementation before": `Treasury (${TREASURY})` })
  })

  it("names its member and a read without a value", () => {
    assert.strictEqual(
      textOf({ kind: "state", key: "eu", reads: { assets: null }, previous: null, block }),
      "For eu, assets is unknown",
    )
  })

  it("names a member whose key also begins a value", () => {
    assert.strictEqual(
      textOf({ kind: "state", key: "1", reads: { assets: "18" }, previous: null, block }),
      "For 1, assets is 18",
    )
  })
})

it("a transaction in the mempool is pending", () => {
  const pending = {
    from: TREASURY,
    to: VAULT,
    value: ETH,
    transaction: { hash: HASH, gas_price: null, max_fee_per_gas: "2000000000" },
  }
  const message = messageOf({ kind: "transaction", input: "0x", ...pending }, { source: evmMempool })
  assert.deepInclude(message, {
    text: "Pending transfer of 1 ETH from Treasury to Vault",
    time: null,
    links: [{ name: "Transaction", url: `https://etherscan.io/tx/${HASH}` }],
  })
  assert.strictEqual(fieldsOf(message)["Fee offered"], "up to 2 gwei per gas")
  const monitor = { selector: { kind: "call", function: "function pause()" } }
  assert.strictEqual(
    textOf(
      { kind: "call", name: "pause", signature: "pause()", args: {}, ...pending, value: "0" },
      { source: evmMempool, monitor },
    ),
    "Pending call of pause on Vault by Treasury",
  )
})

describe("a chain", () => {
  const on = (chain_id: number) => messageOf(transaction, { network: { config: { chain_id, url: "env:NODE_URL" } } })

  it("has its own coin and explorer if it is well known", () => {
    assert.deepInclude(on(137), {
      text: "1 POL from Treasury to Vault",
      links: [{ name: "Transaction", url: `https://polygonscan.com/tx/${HASH}` }],
    })
    // The tests' bundle of this module also exports what it shares with others.
    const known = Object.values(chains)
      .filter((chain) => chain?.nativeCurrency !== undefined)
      .map(({ id, nativeCurrency }) => `${id} ${nativeCurrency.symbol} ${nativeCurrency.decimals}`)
    for (const { id, coin } of CHAINS) if (coin !== undefined) assert.include(known, `${id} ${coin} 18`)
  })

  it("has its coin if users can name it", () => {
    assert.include(on(1101), { text: "1 ETH from Treasury to Vault" })
    assert.isEmpty(CHAINS.filter(({ names, coin }) => names !== undefined && coin === undefined))
  })

  it("is otherwise given neither", () =>
    assert.deepInclude(on(987_654), { text: "1 × 10^18 wei from Treasury to Vault", links: [] }))
})
