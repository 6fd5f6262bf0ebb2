// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import "@openzeppelin/contracts/access/Ownable.sol";
import "@openzeppelin/contracts/access/extensions/AccessControlEnumerable.sol";
import "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import "@openzeppelin/contracts/proxy/Proxy.sol";
import "@openzeppelin/contracts/token/ERC20/IERC20.sol";

// Contracts for the presets about control. Anybody may do anything with them.

contract Writer {
    event Upgraded(address indexed implementation);

    function write(bytes32 slot, bytes32 value) public { assembly { sstore(slot, value) } }

    function pretend(address logged, bytes32 slot, bytes32 value) external {
        emit Upgraded(logged);
        write(slot, value);
    }
}

contract OwnedWriter is Writer, Ownable(msg.sender) {}

contract Listed is AccessControlEnumerable {
    constructor(address[] memory admins) {
        for (uint256 i = 0; i < admins.length; i++) _grantRole(DEFAULT_ADMIN_ROLE, admins[i]);
    }
}

contract Managed is AccessManaged {
    constructor(address manager) AccessManaged(manager) {}
}

// The getter and the events of EigenLayer's Pausable.
contract Switches is Writer {
    uint256 public paused;

    event Paused(address indexed account, uint256 newPausedStatus);
    event Unpaused(address indexed account, uint256 newPausedStatus);

    function pause(uint256 status) external { emit Paused(msg.sender, paused = status); }
    function unpause(uint256 status) external { emit Unpaused(msg.sender, paused = status); }
}

// The event of ZKsync's diamond.
contract FreezableDiamond is Proxy, Writer {
    struct Cut { address facet; uint8 action; bool isFreezable; bytes4[] selectors; }
    struct Facet { address addr; bytes4[] selectors; }

    address private facet;

    event DiamondCut(Cut[] facetCuts, address initAddress, bytes initCalldata);

    constructor(address first) { facet = first; }

    function cut(address next) external {
        Cut[] memory cuts = new Cut[](1);
        cuts[0] = Cut(facet = next, 1, true, new bytes4[](1));
        emit DiamondCut(cuts, address(0), "");
    }

    function facets() external view returns (Facet[] memory all) { (all = new Facet[](1))[0] = Facet(facet, new bytes4[](1)); }
    function facetAddresses() external view returns (address[] memory all) { (all = new address[](1))[0] = facet; }
    function _implementation() internal view override returns (address) { return facet; }
    receive() external payable {}
}

// A proxy that tells nobody where its implementation is.
contract Delegator is Proxy {
    address public admin = msg.sender;
    address internal target;

    function point(address next) external { target = next; }
    function _implementation() internal view override returns (address) { return target; }
    receive() external payable {}
}

contract CompoundDelegator is Delegator {
    function comptrollerImplementation() external view returns (address) { return target; }
}

// Its events have the usual names and other types.
contract Namesakes {
    struct Grant { bytes32 role; address account; }

    event RoleGranted(Grant grant);
    event Transfer(address indexed src, address indexed dst, uint96 wad);

    function grant(address account) external { emit RoleGranted(Grant(0, account)); }
    function pay(address to, uint96 wad) external { emit Transfer(msg.sender, to, wad); }
    function decimals() external pure returns (uint8) {}
    function hasRole(bytes32, address) external pure returns (bool) {}
    function getRoleAdmin(bytes32) external pure returns (bytes32) {}
}

// A vault whose functions do not say what they pay, and ask its AccessManager.
contract ManagedVault is AccessManaged {
    uint256 public fee;

    constructor(address manager) AccessManaged(manager) {}

    function setFee(uint256 fee_) external restricted { fee = fee_; }
    function sweep(IERC20 token, address to) public restricted { token.transfer(to, token.balanceOf(address(this))); }

    function collect(IERC20 token) external {
        require(msg.sender != authority());
        sweep(token, msg.sender);
    }
}

// A wallet that makes a batch of calls for whoever its AccessManager allows.
contract ManagedWallet is AccessManaged {
    constructor(address manager) AccessManaged(manager) {}

    receive() external payable {}

    function run(address[] memory to, uint256[] memory values, bytes[] memory data) external restricted {
        for (uint256 i = 0; i < to.length; i++) {
            (bool success, ) = to[i].call{value: values[i]}(data[i]);
            require(success);
        }
    }
}
