// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import "@openzeppelin/contracts/access/AccessControl.sol";
import "@openzeppelin/contracts/access/Ownable.sol";
import "@openzeppelin/contracts/account/Account.sol";
import "@openzeppelin/contracts/utils/cryptography/signers/SignerECDSA.sol";

// OpenZeppelin's ERC-4337 account, which has a signer and no owner.
contract KeyedAccount is Account, SignerECDSA(msg.sender) {}

// OpenZeppelin's AccessControl, which leaves it to each contract to offer this setter.
contract Hierarchy is AccessControl {
    constructor() { _grantRole(DEFAULT_ADMIN_ROLE, msg.sender); }

    function setRoleAdmin(bytes32 role, bytes32 admin) external { _setRoleAdmin(role, admin); }
}

// The settings of Zodiac's Delay 1.1, which logs their changes. Zodiac's package has only the ABI of that version.
contract LoggingDelay {
    event TxCooldownSet(uint256 cooldown);
    event TxExpirationSet(uint256 expiration);

    uint256 public txCooldown = 1 days;
    uint256 public txExpiration;
    uint256 public queueNonce;

    function setTxCooldown(uint256 value) external { emit TxCooldownSet(txCooldown = value); }
    function setTxExpiration(uint256 value) external { emit TxExpirationSet(txExpiration = value); }
}

// A multisig with some getters of a Safe, but none of its events.
contract SafeLookalike {
    uint256 public getThreshold = 2;
    address[] private owners = [msg.sender, address(0xA11CE)];
    address[] private modules;

    function getOwners() external view returns (address[] memory) { return owners; }
    function getModules() external view returns (address[] memory) { return modules; }
    function changeThreshold(uint256 value) external { getThreshold = value; }
    function enableModule(address module) external { modules.push(module); }
}

// The getter, setter and event of MetaMorpho's delay, which is a number of seconds.
contract CuratedVault is Ownable(msg.sender) {
    event SetTimelock(address indexed caller, uint256 newTimelock);

    uint256 public timelock;

    constructor(uint256 delay) { timelock = delay; }

    function submitTimelock(uint256 delay) external { emit SetTimelock(msg.sender, timelock = delay); }
}

// Its getters all have the names of holders and small values, but only the first two are addresses.
contract SmallValues {
    address public owner = address(0xdead);
    address public timelock = address(0x2006);
    bool public governance = true;
    uint256 public guardian = 3;

    function updateTimelock(address next) external { timelock = next; }
}
