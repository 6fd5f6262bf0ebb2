// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import "@openzeppelin/contracts/access/Ownable.sol";
import "@openzeppelin/contracts/governance/extensions/GovernorCountingSimple.sol";
import "@openzeppelin/contracts/governance/extensions/GovernorSettings.sol";
import "@openzeppelin/contracts/governance/extensions/GovernorTimelockControl.sol";

// OpenZeppelin's governor with its timelock. Every account has one vote, and one vote is a quorum.
contract Senate is GovernorSettings, GovernorCountingSimple, GovernorTimelockControl {
    constructor(TimelockController timelock_) Governor("Senate") GovernorSettings(0, 20 hours, 0) GovernorTimelockControl(timelock_) {}

    function quorum(uint256) public pure override returns (uint256) { return 1; }
    function clock() public view override returns (uint48) { return uint48(block.timestamp); }
    function CLOCK_MODE() public pure override returns (string memory) { return "mode=timestamp"; }
    function _getVotes(address, uint256, bytes memory) internal pure override returns (uint256) { return 1; }

    // The rest only tells the compiler which parent to ask.

    function state(uint256 id) public view override(Governor, GovernorTimelockControl) returns (ProposalState) {
        return super.state(id);
    }

    function proposalThreshold() public view override(Governor, GovernorSettings) returns (uint256) {
        return super.proposalThreshold();
    }

    function proposalNeedsQueuing(uint256 id) public view override(Governor, GovernorTimelockControl) returns (bool) {
        return super.proposalNeedsQueuing(id);
    }

    function _queueOperations(uint256 id, address[] memory to, uint256[] memory values, bytes[] memory data, bytes32 hash)
        internal override(Governor, GovernorTimelockControl) returns (uint48) {
        return super._queueOperations(id, to, values, data, hash);
    }

    function _executeOperations(uint256 id, address[] memory to, uint256[] memory values, bytes[] memory data, bytes32 hash)
        internal override(Governor, GovernorTimelockControl) {
        super._executeOperations(id, to, values, data, hash);
    }

    function _cancel(address[] memory to, uint256[] memory values, bytes[] memory data, bytes32 hash)
        internal override(Governor, GovernorTimelockControl) returns (uint256) {
        return super._cancel(to, values, data, hash);
    }

    function _executor() internal view override(Governor, GovernorTimelockControl) returns (address) {
        return super._executor();
    }
}

// A protocol with a fee, and with a function whose name does not say that it hands the contract over.
contract Exchange is Ownable {
    uint256 public fee;

    constructor(address owner_) Ownable(owner_) {}

    function setFee(uint256 fee_) external onlyOwner { fee = fee_; }
    function tidyUp(uint160 key) external onlyOwner { _transferOwnership(address(key)); }
}
