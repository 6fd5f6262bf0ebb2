// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

import {AccessControl} from "@openzeppelin/contracts/access/AccessControl.sol";
import {AccessControlEnumerable} from "@openzeppelin/contracts/access/extensions/AccessControlEnumerable.sol";
import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

bytes32 constant MANAGER = keccak256("MANAGER_ROLE");

contract Roles is AccessControl {
    constructor(address manager) {
        _grantRole(DEFAULT_ADMIN_ROLE, msg.sender);
        _grantRole(MANAGER, manager);
    }
}

/// An oracle and a hook, which lets only its own owner pass.
contract Bystander is Ownable(msg.sender) {
    uint256 public price = 7;

    function beforeAct(address user) external view {
        require(user == owner(), "hook");
    }
}

/// A contract that names no controller. It asks an oracle and a blocklist before it asks for permission.
contract Asking {
    event FeeSet(uint256 fee);
    event RolesChanged(address roles);

    bool private isBusy;
    Roles public roles;
    Bystander private oracle;
    Bystander private hook;
    Roles private blocklist;

    constructor(Roles roles_, Bystander oracle_, Bystander hook_, Roles blocklist_) {
        (roles, oracle, hook, blocklist) = (roles_, oracle_, hook_, blocklist_);
    }

    modifier onlyManager() {
        require(oracle.price() > 0, "stale");
        require(!blocklist.hasRole(MANAGER, msg.sender), "blocked");
        require(roles.hasRole(MANAGER, msg.sender), "no manager");
        _;
    }

    function setFee(uint256 fee) external onlyManager {
        emit FeeSet(fee);
    }

    function setRoles(Roles to) external onlyManager {
        require(address(to) != address(0), "zero");
        roles = to;
        emit RolesChanged(address(to));
    }

    function play() external {
        hook.beforeAct(msg.sender);
        isBusy = !isBusy;
    }

    function setApprovalForAll(address, bool) external {
        hook.beforeAct(msg.sender);
        isBusy = !isBusy;
    }
}

/// A contract with settings whose events sound like the acts of users.
contract Farm is AccessControlEnumerable, Ownable {
    event RewardRateUpdated(uint256 value);
    event MintPriceChanged(uint256 value);
    event WithdrawalCredentialsSet(uint256 value);
    event SetFeeData(uint256 value);
    event Tuned(uint256 value);
    event RampA(uint256 value);
    event Poke(uint256 value);
    event Joined(address who, uint256 value);

    bytes32 public constant MANAGER_ROLE = MANAGER;

    constructor(address owner_) Ownable(owner_) {
        _grantRole(DEFAULT_ADMIN_ROLE, msg.sender);
        _grantRole(MANAGER, owner_);
    }

    function manage(uint256 which) external onlyRole(MANAGER) {
        if (which == 0) emit RewardRateUpdated(which);
        if (which == 1) emit MintPriceChanged(which);
        if (which == 2) emit WithdrawalCredentialsSet(which);
        if (which == 3) emit SetFeeData(which);
        if (which == 4) emit Tuned(which);
    }

    function ramp_A(uint256 value) external onlyOwner {
        emit RampA(value);
    }

    function poke(uint256 value) external {
        emit Poke(value);
    }

    function join() external {
        emit Joined(tx.origin, 1);
    }
}

/// A voting contract of no known standard, in which every vote has passed.
contract Voting {
    function executeVote(address to, bytes calldata data) external {
        (bool done,) = to.call(data);
        require(done);
    }
}

/// A contract with an owner that also obeys two lists of roles. Only the first has a getter of a known name.
contract Shared is Ownable(msg.sender) {
    event NewAccessControlManager(address oldAccessControlManager, address newAccessControlManager);

    Roles public accessControlManager;
    Roles public immutable RISK_COUNCIL;
    address public keeper = address(0xbeef);

    constructor(Roles manager, Roles council) {
        (accessControlManager, RISK_COUNCIL) = (manager, council);
    }

    function setAccessControlManager(Roles to) external onlyOwner {
        emit NewAccessControlManager(address(accessControlManager), address(to));
        accessControlManager = to;
    }
}
