import { formatDuration } from "../../../../core/plugin/index.ts"
import { getter, roleNamed, standard, withUnindexed, ZERO_WORD } from "./standard.ts"

const MIN_DELAY = getter("getMinDelay()", "uint256")
const DELAY = getter("delay()", "uint256")

export const delayRule = (seconds: number): string =>
  seconds === 0 ? "has no delay" : `delays calls by ${formatDuration(Math.min(seconds, 1e12) * 1000)}`

/** OpenZeppelin's TimelockController and Compound's Timelock. Each list has them in that order. */
export const timelock = standard({
  description: "a timelock",
  noun: "timelock",
  probes: {
    getMinDelay: MIN_DELAY,
    isOperation: getter("isOperation(bytes32)", "bool", ZERO_WORD),
    delay: DELAY,
    queuedTransactions: getter("queuedTransactions(bytes32)", "bool", ZERO_WORD),
  },
  matches: ({ has }) => has("getMinDelay", "isOperation") || has("delay", "queuedTransactions"),
  traits: ["knownWhole", "executes", "relaysControl", "knownSettings"],
  control: {
    rule: ({ getMinDelay, delay }) => delayRule(Number(getMinDelay ?? delay)),
    // An admin can only appoint proposers, unless it can replace the code. Any other role may bypass the delay.
    delayOf: (role, { getMinDelay, delay }, isUpgradeable) =>
      role === "proposer" || (!isUpgradeable && role === (getMinDelay === undefined ? "admin" : "role admin"))
        ? Number(getMinDelay ?? delay)
        : null,
    powerlessRoles: [roleNamed("EXECUTOR_ROLE"), roleNamed("CANCELLER_ROLE")],
    changes: {
      "delay-changed": [
        {
          value: { name: "delay", from: [MIN_DELAY, DELAY], unit: "s" },
          events: {
            "MinDelayChange(uint256 oldDuration, uint256 newDuration)": "the delay is now {1:seconds}, was {0:seconds}",
            ...withUnindexed({ "NewDelay(uint256 indexed newDelay)": "the delay is now {0:seconds}" }),
          },
        },
      ],
    },
    blindSpot: null,
  },
  ownCalls: [
    "CallExecuted(bytes32,uint256,address,uint256,bytes)",
    "ExecuteTransaction(bytes32,address,uint256,string,bytes,uint256)",
  ],
  queues: [
    {
      name: "timelock",
      added:
        "CallScheduled(bytes32 indexed id, uint256 indexed index, address target, uint256 value, bytes data, bytes32 predecessor, uint256 delay)",
      steps: ["CallSalt", "CallExecuted", "Cancelled"],
      cancellations: { "cancel(bytes32)": "cancels the operation {0:hash} of {to}" },
      // Early versions, such as 3.4, have no cancellers.
      canceller: { roles: ["CANCELLER_ROLE", "PROPOSER_ROLE"] },
    },
    {
      name: "compound-timelock",
      added:
        "QueueTransaction(bytes32 indexed txHash, address indexed target, uint256 value, string signature, bytes data, uint256 eta)",
      steps: ["ExecuteTransaction", "CancelTransaction"],
      cancellations: {
        "cancelTransaction(address,uint256,string,bytes,uint256)": "cancels a call to {0} that waits in {to}",
      },
      canceller: { getter: "admin" },
    },
  ],
  controlPrefixes: ["NewPendingDelay"],
  functions: {
    control: {
      "updateDelay(uint256)": "sets the delay of {to} to {0:seconds}",
      "setDelay(uint256)": "sets the delay of {to} to {0:seconds}",
    },
  },
})
