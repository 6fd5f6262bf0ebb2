import { assert, it } from "@effect/vitest"
import { type AbiEvent, parseAbiItem } from "viem"
import { type Likeness, likenessOf } from "../../../../../plugins/sources/evm-rpc/inspection/settings/rule.ts"

/** Events of well-known protocols. The expected values are model-labelled. */
const EVENTS: Readonly<Record<Likeness, ReadonlyArray<string>>> = {
  clear: [
    "MarketListed(address cToken)",
    "ActionPaused(address cToken, string action, bool pauseState)",
    "NewCollateralFactor(address cToken, uint256 before, uint256 now)",
    "CompSupplySpeedUpdated(address indexed cToken, uint256 newSpeed)",
    "InboxToggle(address indexed inbox, bool enabled)",
    "FeeAmountEnabled(uint24 indexed fee, int24 indexed tickSpacing)",
    "SetFeeProtocol(uint8 old0, uint8 old1, uint8 new0, uint8 new1)",
    "ReserveInitialized(address indexed asset, address indexed aToken)",
    "ReservePaused(address indexed asset, bool paused)",
    "ReserveBorrowing(address indexed asset, bool enabled)",
    "DebtCeilingChanged(address indexed asset, uint256 before, uint256 now)",
    "PoolDataProviderUpdated(address indexed oldAddress, address indexed newAddress)",
    "FlashloanPremiumTotalUpdated(uint128 before, uint128 now)",
    "SubmitCap(address indexed caller, bytes32 indexed id, uint256 cap)",
    "SetIsAllocator(address indexed allocator, bool isAllocator)",
    "SetSupplyQueue(address indexed caller, bytes32[] newSupplyQueue)",
    "EnableLltv(uint256 lltv)",
    "MaxTotalSupplyUpdated(uint256 value)",
    "MinterAllowanceUpdated(address indexed sender, address indexed minter, uint256 allowance)",
    "RelayerApprovalUpdated(address indexed relayer, bool approved)",
    "CacheDurationSet(uint256 duration)",
    "Blacklisted(address indexed _account)",
    "File(bytes32 indexed what, uint256 data)",
  ],
  likely: ["PriceUpdated(uint256 price)", "OwnerFunctionCalled(uint256 indexed id)", "DepositsEnabled()"],
  doubtful: [
    "OperatorSet(address indexed owner, address indexed operator, bool approved)",
    "SetAuthorization(address indexed caller, address indexed authorizer, address indexed authorized, bool isAuthorized)",
    "RewardAdded(uint256 reward)",
    "RelayerApprovalChanged(address indexed relayer, address indexed sender, bool approved)",
    "MinterApprovalSet(address indexed user, address indexed minter, bool approval)",
  ],
  traffic: [
    "UserEModeSet(address indexed user, uint8 categoryId)",
    "ReserveUsedAsCollateralEnabled(address indexed reserve, address indexed user)",
    "ReserveDataUpdated(address indexed reserve, uint256 liquidityRate)",
    "IsolationModeTotalDebtUpdated(address indexed asset, uint256 totalDebt)",
    "AnswerUpdated(int256 indexed current, uint256 indexed roundId, uint256 updatedAt)",
    "NewRound(uint256 indexed roundId, address indexed startedBy, uint256 startedAt)",
    "UpdateLastTotalAssets(uint256 updatedTotalAssets)",
    "DelegateVotesChanged(address indexed delegate, uint256 previousVotes, uint256 newVotes)",
    "DelegateChanged(address indexed delegator, address indexed fromDelegate, address indexed toDelegate)",
    "TokenRateCacheUpdated(uint256 indexed tokenIndex, uint256 rate)",
    "ProtocolFeePercentageCacheUpdated(uint256 indexed feeType, uint256 protocolFeePercentage)",
    "MarketEntered(address cToken, address account)",
    "ApprovalForAll(address indexed owner, address indexed operator, bool approved)",
    "ModifyLiquidity(bytes32 indexed id, address indexed sender, int256 liquidityDelta)",
    "InboxMessageDelivered(uint256 indexed messageNum, bytes data)",
    "Transfer(address indexed from, address indexed to, uint256 value)",
  ],
}

it.each(Object.entries(EVENTS))("the rule finds the events that are %s", (likeness, forms) => {
  const judged = forms.map((form) => [form, likenessOf(parseAbiItem(`event ${form}`) as AbiEvent)])
  assert.deepStrictEqual(
    judged.filter(([, found]) => found !== likeness),
    [],
  )
})
