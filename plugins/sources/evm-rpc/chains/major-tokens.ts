import stablecoins from "./stablecoins.json" with { type: "json" }

/**
 * The addresses of stablecoins by chain id, from `viem/tokens` 2.57. They are kept here, because a program may bring a
 * viem that lacks them.
 */
const STABLECOINS: Readonly<Record<number, ReadonlyArray<string>>> = stablecoins

/**
 * The major tokens by chain id. The addresses are those of the Aave address book by BGD Labs
 * (`@bgd-labs/aave-address-book` 4.44).
 */
const MAJOR: Readonly<Record<number, ReadonlyArray<string>>> = {
  1: [
    "0xc02aaa39b223fe8d0a0e5c4f27ead9083c756cc2", // WETH
    "0x6b175474e89094c44da98b954eedeac495271d0f", // DAI
    "0xa0b86991c6218b36c1d19d4a2e9eb0ce3606eb48", // USDC
    "0xdac17f958d2ee523a2206206994597c13d831ec7", // USDT
    "0x2260fac5e5542a773aa44fbcfedf7c193bc2c599", // WBTC
    "0x7fc66500c84a76ad7e9c93437bfc5ac33e2ddae9", // AAVE
    "0x1f9840a85d5af5bf1d1762f925bdaddc4201f984", // UNI
    "0x514910771af9ca656af840dff83e8264ecf986ca", // LINK
    "0xae7ab96520de3a18e5e111b5eaab095312d7fe84", // stETH
    "0x7f39c581f595b53c5cb19bd0b3f8da6c935e2ca0", // wstETH
    "0xbe9895146f7af43049ca1c1ae358b0541ea49704", // cbETH
    "0xae78736cd615f374d3085123a210448e74fc6393", // rETH
    "0x6c3ea9036406852006290770bedfcaba0e23a0e8", // PYUSD
    "0xcd5fe23c85820f7b72d0926fc9b05b43e359b7ee", // weETH
    "0x4c9edd5852cd905f086c759e8383e09bff1e68b3", // USDe
    "0x9d39a5de30e57443bff2a8307a4256c8797a3497", // sUSDe
    "0x18084fba666a33d37592fa2633fd49a74dd93a88", // tBTC
    "0xcbb7c0000ab88b473b1f5afd9ef808440eed33bf", // cbBTC
    "0xdc035d45d973e3ec169d2276ddab16f1e407384f", // USDS
  ],
  10: [
    "0xda10009cbd5d07dd0cecc66161fc93d7c9000da1", // DAI
    "0x350a791bfc2c21f9ed5d10980dad2e2638ffa7f6", // LINK
    "0x7f5c764cbc14f9669b88837ca1490cca17c31607", // USDC
    "0x68f180fcce6836688e9084f035309e29bf0a2095", // WBTC
    "0x4200000000000000000000000000000000000006", // WETH
    "0x94b008aa00579c1307b0ef2c499ad98a8ce58e58", // USDT
    "0x76fb31fb4af56892a25e32cfc43de717950c9278", // AAVE
    "0x4200000000000000000000000000000000000042", // OP
    "0x1f32b1c2345538c0c6f582fcb022739c4a194ebb", // wstETH
    "0x9bcef72be871e61ed4fbbc7630889bee758eb81d", // rETH
    "0x0b2c639c533813f4aa9d7837caf62653d097ff85", // USDC
  ],
  56: [
    "0xbb4cdb9cbd36b01bd1cbaebf2de08d9173bc095c", // WBNB
    "0x7130d2a12b9bcbfae4f2634d864a1ee1ce3ead9c", // BTCB
    "0x2170ed0880ac9a755fd29b2688956bd959f933f8", // ETH
    "0x8ac76a51cc950d9822d68b83fe1ad97b32cd580d", // USDC
    "0x55d398326f99059ff775485246999027b3197955", // USDT
    "0xc5f0f7b66764f6ec8c8dff7ba683102295e16409", // FDUSD
    "0x26c5e01524d2e6280a48f2c50ff6de7e52e9611c", // wstETH
  ],
  100: [
    "0x6a023ccd1ff6f2045c3309768ead9e68f978f6e1", // WETH
    "0x6c76971f98945ae98dd7d4dfca8711ebea946ea6", // wstETH
    "0x9c58bacc331c9aa871afd802db6379a98e80cedb", // GNO
    "0xddafbb505ad214d7b80b1f830fccc89b60fb7a83", // USDC
    "0xe91d153e0b41518a2ce8dd3d7944fa863463a97d", // WXDAI
    "0x2a22f9c3b484c3629090feed35f17ff8f88f76f0", // USDC.e
  ],
  137: [
    "0x8f3cf7ad23cd3cadbd9735aff958023239c6a063", // DAI
    "0x2791bca1f2de4661ed88a30c99a7a9449aa84174", // USDC
    "0xc2132d05d31c914a87c6611c10748aeb04b58e8f", // USDT
    "0x1bfd67037b42cf73acf2047067bd4f2c47d9bfd6", // WBTC
    "0x7ceb23fd6bc0add59e62ac25578270cff1b9f619", // WETH
    "0x0d500b1d8e8ef31e21c99d1db9a6444d3adf1270", // WPOL
    "0xd6df932a45c0f255f85145f286ea0b292b21c90b", // AAVE
    "0x53e0bca35ec356bd5dddfebbd1fc0fd03fabad39", // LINK
    "0x03b54a6e9a984069379fae1a4fc4dbae93b3bccd", // wstETH
    "0x3c499c542cef5e3811e1192ce70d8cc03d5c3359", // USDC
  ],
  146: [
    "0x50c42deacd8fc9773493ed674b675be577f2634b", // WETH
    "0x29219dd400f2bf60e5a23d13be72b486d4038894", // USDC.e
    "0x039e2fb66102314ce7b64ce5ce3e5183bc94ad38", // wS
  ],
  324: [
    "0x1d17cbcf0d6d143135ae902365d2e5e2a16538d4", // USDC
    "0x493257fd37edb34451f62edf8d2a0c418852ba4c", // USDT
    "0x5aea5775959fbc2557cc8789bc1bf90a239d9a91", // WETH
    "0x703b52f2b28febcb60e1372858af5b18849fe867", // wstETH
    "0xc1fa6e2e8667d9be0ca938a54c7e0285e9df924a", // weETH
    "0xad17da2f6ac76746ef261e835c50b2651ce36da8", // sUSDe
  ],
  5000: [
    "0xdeaddeaddeaddeaddeaddeaddeaddeaddead1111", // WETH
    "0x779ded0c9e1022225f8e0630b35a9b54be713736", // USDT0
    "0x09bc4e0d864854c6afb6eb9a9cdf58ac190d0df9", // USDC
    "0x5d3a1ff2b6bab83b63cd9ad0787074081a52ef34", // USDe
    "0x211cc4dd073734da055fbf44a2b4667d5e5fe5d2", // sUSDe
  ],
  8453: [
    "0x4200000000000000000000000000000000000006", // WETH
    "0x2ae3f1ec7f1f5012cfeab0185bfc7aa3cf0dec22", // cbETH
    "0xd9aaec86b65d86f6a7b5b1b0c42ffa531710b6ca", // USDbC
    "0xc1cba3fcea344f92d9239c08c0568f6f2f0ee452", // wstETH
    "0x833589fcd6edb6e08f4c7c32d4f71b54bda02913", // USDC
    "0x04c0599ae5a44757c0af6f9ec3b93da8976c150a", // weETH
    "0xcbb7c0000ab88b473b1f5afd9ef808440eed33bf", // cbBTC
    "0x63706e401c06ac8513145b7687a14804d17f814b", // AAVE
    "0x236aa50979d5f3de3bd1eeb40e81137f22ab794b", // tBTC
  ],
  42161: [
    "0xda10009cbd5d07dd0cecc66161fc93d7c9000da1", // DAI
    "0xf97f4df75117a78c1a5a0dbb814af92458539fb4", // LINK
    "0xff970a61a04b1ca14834a43f5de4533ebddb5cc8", // USDC
    "0x2f2a2543b76a4166549f7aab2e75bef0aefc5b0f", // WBTC
    "0x82af49447d8a07e3bd95bd0d56f35241523fbab1", // WETH
    "0xfd086bc7cd5c481dcc9c85ebe478a1c0b69fcbb9", // USD₮0
    "0xba5ddd1f9d7f570dc94a51479a000e3bce967196", // AAVE
    "0x5979d7b546e38e414f7e9822514be443a4800529", // wstETH
    "0xec70dcb4a1efa46b8f2d97c310c9c4790ba5ffa8", // rETH
    "0xaf88d065e77c8cc2239327c5edb3a432268e5831", // USDC
    "0x912ce59144191c1204e64559fe8253a0e49e6548", // ARB
    "0x35751007a407ca6feffe80b3cb397736d2cf4dbe", // weETH
    "0x6c84a8f1c29108f47a79964b5fe888d4f4d0de40", // tBTC
  ],
  42220: [
    "0xceba9300f2b948710d2653dd7b07f33a8b32118c", // USDC
    "0x48065fbbe25f71c9282ddf5e1cd6d6a887483d5e", // USD₮
    "0xd221812de1bd094f35587ee8e174b07b6167d9af", // WETH
  ],
  43114: [
    "0x49d5c2bdffac6ce2bfdb6640f4f80f226bc10bab", // WETH.e
    "0xd586e7f844cea2f87f50152665bcbc2c279d8d70", // DAI.e
    "0xa7d7079b0fead91f3e65f86e8915cb59c1a4c664", // USDC.e
    "0xb31f66aa3c1e785363f0875a1b74e27b85fd66c7", // WAVAX
    "0xb97ef9ef8734c71904d8002f8b6bc66dd9c48a6e", // USDC
    "0x9702230a8ea53601f5cd2dc00fdbc13d4df4a8c7", // USDt
    "0x152b9d0fdc40c096757f570a51e494bd4b943e50", // BTC.b
    "0x5d3a1ff2b6bab83b63cd9ad0787074081a52ef34", // USDe
    "0x211cc4dd073734da055fbf44a2b4667d5e5fe5d2", // sUSDe
  ],
  57073: [
    "0x4200000000000000000000000000000000000006", // WETH
    "0x0200c29006150606b650577bbe7b6248f58470c1", // USD₮0
    "0x2d270e6886d130d724215a266106e6832161eaed", // USDC
    "0xa3d68b74bf0528fdd07263c60d6488749044914b", // weETH
  ],
  59144: [
    "0xe5d7c2a44ffddf6b295a15c148167daaaf5cf34f", // WETH
    "0x3aab2285ddcddad8edf438c1bab47e1a9d05a9b4", // WBTC
    "0x176211869ca2b568f2a7d4ee941e073a821ee1ff", // USDC
    "0xa219439258ca9da29e9cc4ce5596924745e12b93", // USDT
    "0xb5bedd42000b71fdde22d3ee8a79bd49a568fc8f", // wstETH
    "0x1bf74c010e6320bab11e2e5a532b5ac15e0b8aa6", // weETH
  ],
  534352: [
    "0x5300000000000000000000000000000000000004", // WETH
    "0x06efdbff2a14a7c8e15944d1f4a48f9f95f663a4", // USDC
    "0xf610a9dfb7c89644979b4a0f27063e9e7d7cda32", // wstETH
    "0x01f0a31698c4d065659b9bdc21b3610292a1c506", // weETH
  ],
}

/** The tokens among those that wrap their chain's coin one to one. */
const WRAPPED_COINS = new Set([
  "0xc02aaa39b223fe8d0a0e5c4f27ead9083c756cc2", // Ethereum
  "0x4200000000000000000000000000000000000006", // OP Mainnet, Base and Ink
  "0xbb4cdb9cbd36b01bd1cbaebf2de08d9173bc095c", // BNB Chain
  "0xe91d153e0b41518a2ce8dd3d7944fa863463a97d", // Gnosis
  "0x0d500b1d8e8ef31e21c99d1db9a6444d3adf1270", // Polygon
  "0x039e2fb66102314ce7b64ce5ce3e5183bc94ad38", // Sonic
  "0x5aea5775959fbc2557cc8789bc1bf90a239d9a91", // ZKsync
  "0x82af49447d8a07e3bd95bd0d56f35241523fbab1", // Arbitrum
  "0xb31f66aa3c1e785363f0875a1b74e27b85fd66c7", // Avalanche
  "0xe5d7c2a44ffddf6b295a15c148167daaaf5cf34f", // Linea
  "0x5300000000000000000000000000000000000004", // Scroll
])

const ANVIL = 31_337

/** A chain's most used tokens, in lower case. A local chain is often a fork of Ethereum. */
export const majorTokensOf = (chainId: number): ReadonlyArray<string> => {
  const id = chainId === ANVIL ? 1 : chainId
  return [...(MAJOR[id] ?? []), ...(STABLECOINS[id] ?? [])]
}

/** The token that wraps a chain's coin. A symbol proves nothing, so it is undefined on a chain that is not listed. */
export const wrappedCoinOf = (chainId: number): string | undefined =>
  majorTokensOf(chainId).find((token) => WRAPPED_COINS.has(token))
