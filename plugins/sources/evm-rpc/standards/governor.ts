import { getter, standard } from "./standard.ts"

/** The governors of OpenZeppelin and Compound. */
export const governor = standard({
  description: "a governor",
  noun: "governor",
  probes: { votingDelay: getter("votingDelay()", "uint256"), votingPeriod: getter("votingPeriod()", "uint256") },
  traits: ["relaysControl", "selfGoverned"],
  control: {
    rule: () => "acts on votes",
    changes: {},
    blindSpot: {
      text: (governors) =>
        `Who holds the votes of ${governors} is not watched, and a new quorum or voting period does not page.`,
    },
  },
  queues: [
    {
      name: "governor",
      added:
        "ProposalCreated(uint256 proposalId, address proposer, address[] targets, uint256[] values, string[] signatures, bytes[] calldatas, uint256 voteStart, uint256 voteEnd, string description)",
      steps: ["ProposalQueued", "ProposalExecuted", "ProposalCanceled", "ProposalVetoed"],
      cancellations: { "cancel(address[],uint256[],bytes[],bytes32)": "cancels a proposal to {to}" },
    },
  ],
  functions: { control: { "updateTimelock(address)": "sets the timelock of {to} to {0}" } },
})
