// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import "@openzeppelin/contracts/access/AccessControl.sol";
import "@openzeppelin/contracts/access/Ownable2Step.sol";
import "@openzeppelin/contracts/governance/extensions/GovernorCountingSimple.sol";
import "@openzeppelin/contracts/proxy/Clones.sol";
import "@openzeppelin/contracts/proxy/Proxy.sol";
import "@openzeppelin/contracts/token/ERC20/extensions/ERC4626.sol";
import "@openzeppelin/contracts/token/ERC721/ERC721.sol";
import "@openzeppelin/contracts/utils/Pausable.sol";
import "@openzeppelin/contracts/utils/StorageSlot.sol";

// Contracts for presets and inspections. They also work behind a proxy, and anybody may do anything with them.

contract Token is ERC20("", ""), Ownable2Step, AccessControl, Pausable {
    string private chosenSymbol;

    constructor() Ownable(msg.sender) {}

    function initialize(string calldata symbol_) external {
        chosenSymbol = symbol_;
        _transferOwnership(msg.sender);
        _grantRole(DEFAULT_ADMIN_ROLE, msg.sender);
    }

    function symbol() public view override returns (string memory) { return chosenSymbol; }
    function decimals() public pure override returns (uint8) { return 6; }
    function mint(address to, uint256 value) external { _mint(to, value); }
    function burn(address from, uint256 value) external { _burn(from, value); }
    function pause() external { _pause(); }
    function unpause() external { _unpause(); }
}

contract Collection is ERC721("Pictures", "PIC") {}

contract Vault is ERC4626 {
    constructor(IERC20 token) ERC20("Vault", "vUSD") ERC4626(token) {}
}

contract Council is GovernorCountingSimple {
    constructor() Governor("Council") {}

    function votingDelay() public pure override returns (uint256) { return 1; }
    function votingPeriod() public pure override returns (uint256) { return 100; }
    function quorum(uint256) public pure override returns (uint256) { return 1; }
    function clock() public view override returns (uint48) { return uint48(block.number); }
    function CLOCK_MODE() public pure override returns (string memory) { return "mode=blocknumber&from=default"; }
    function _getVotes(address, uint256, bytes memory) internal pure override returns (uint256) { return 1; }
}

// Like Chainlink's proxies, it logs nothing, and reverts while it has no answer.
contract Feed {
    int256 private answer;
    uint256 private updatedAt;

    function update(int256 answer_) external { (answer, updatedAt) = (answer_, block.timestamp); }
    function decimals() external pure returns (uint8) { return 8; }
    function description() external pure returns (string memory) { return "ETH / USD"; }

    function latestRoundData() external view returns (uint80, int256, uint256, uint256, uint80) {
        require(updatedAt != 0);
        return (1, answer, updatedAt, updatedAt, 1);
    }
}

// Changes its owner and pauses without an event.
contract Silent {
    address public owner;
    bool public paused;

    function set(address owner_, bool paused_) external { (owner, paused) = (owner_, paused_); }
}

// Answers every call with words that fit most types.
contract Echo {
    fallback(bytes calldata) external returns (bytes memory) { return abi.encode(1, 1, 1, 1, 1); }
}

contract EchoingOwnable is Echo, Ownable(msg.sender) {}

contract Cloner {
    address public last;

    function clone(address implementation) external { last = Clones.clone(implementation); }
}

// As USDC's proxy, it does not index its event.
contract ZeppelinOsProxy is Proxy {
    bytes32 private constant SLOT = keccak256("org.zeppelinos.proxy.implementation");

    event Upgraded(address implementation);

    constructor(address first) { StorageSlot.getAddressSlot(SLOT).value = first; }

    function upgradeTo(address next) external {
        StorageSlot.getAddressSlot(SLOT).value = next;
        emit Upgraded(next);
    }

    function _implementation() internal view override returns (address) { return StorageSlot.getAddressSlot(SLOT).value; }
    receive() external payable {}
}

contract Eip1822Proxy is Proxy {
    bytes32 private constant SLOT = keccak256("PROXIABLE");

    constructor(address first) { upgradeTo(first); }

    function upgradeTo(address next) public { StorageSlot.getAddressSlot(SLOT).value = next; }
    function _implementation() internal view override returns (address) { return StorageSlot.getAddressSlot(SLOT).value; }
    receive() external payable {}
}

contract Diamond is Proxy {
    struct Cut { address facet; uint8 action; bytes4[] selectors; }

    address private immutable facet;

    event DiamondCut(Cut[] cuts, address init, bytes data);

    constructor(address facet_) { facet = facet_; }

    function diamondCut(Cut[] calldata cuts) external { emit DiamondCut(cuts, address(0), ""); }

    function facetAddresses() external view returns (address[] memory facets) {
        facets = new address[](1);
        facets[0] = facet;
    }

    function _implementation() internal view override returns (address) { return facet; }
    receive() external payable {}
}
