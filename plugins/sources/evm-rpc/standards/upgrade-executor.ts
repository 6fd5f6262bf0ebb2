import { accessControl, ROLES } from "./access-control.ts"
import { getter, rare, roleNamed, standard } from "./standard.ts"

/** Arbitrum's UpgradeExecutor. Unlike those of a timelock, its executors choose what it runs. */
export const upgradeExecutor = standard({
  description: "an UpgradeExecutor",
  noun: "UpgradeExecutor",
  probes: { ...accessControl.probes, executor: rare(getter("EXECUTOR_ROLE()", "bytes32")) },
  matches: ({ has, holds }) => has("hasRole", "executor") && holds("execute(address,bytes)"),
  traits: [],
  control: { changes: {}, blindSpot: null },
  roles: [{ ...ROLES, followed: new Map([...ROLES.followed, [roleNamed("EXECUTOR_ROLE"), "executor"]]) }],
})
