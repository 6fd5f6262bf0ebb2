/** Seed files with each form of a sink's `confirmations`, which 0.6.0 added. */
export const confirmationSeeds = {
  "sinks/confirmations.json": [12, "safe", "finalized", { alerts: "finalized", "networks-1": 5 }].map(
    (confirmations, i) => ({ id: `confirmations-${i}`, module: "log", config: {}, confirmations }),
  ),
}
