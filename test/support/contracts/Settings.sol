// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// A contract with settings of several kinds, and with traffic that looks like settings.
contract Settings {
    event OwnershipTransferred(address indexed previousOwner, address indexed newOwner);
    event FeeSet(uint256 fee);
    event CapChanged(address indexed asset, uint256 cap);
    event OracleUpdated(address oracle);
    event Tuned(uint256 level);
    event MoodUpdated(uint256 mood);
    event RecipientSet(uint256 id);
    event Deposit(address indexed user, uint256 amount);

    address public owner = msg.sender;
    address public oracle = address(0xA1);
    address public treasury = address(0xA2);
    address public leader;
    uint256 public slack;

    modifier onlyOwner() {
        require(msg.sender == owner);
        _;
    }

    function transferOwnership(address to) external onlyOwner {
        emit OwnershipTransferred(owner, to);
        owner = to;
    }

    function setFee(uint256 fee) external onlyOwner {
        emit FeeSet(fee);
    }

    function setOracle(address to) external onlyOwner {
        oracle = to;
        emit OracleUpdated(to);
    }

    function setTreasury(address to) external onlyOwner {
        treasury = to;
    }

    function setSlack(uint256 to) external onlyOwner {
        slack = to;
    }

    function setAll(address to, uint256 caps) external onlyOwner {
        oracle = to;
        emit OracleUpdated(to);
        for (uint256 i = 1; i <= caps; i++) emit CapChanged(address(uint160(0xC0 + i)), i);
        emit FeeSet(7);
    }

    /// Anyone may call the rest.
    function tune(uint256 level) external {
        emit Tuned(level);
    }

    function setMood(uint256 mood) external {
        leader = msg.sender;
        emit MoodUpdated(mood);
    }

    function setMoodAndFee(uint256 mood, uint256 fee) external {
        emit MoodUpdated(mood);
        emit FeeSet(fee);
    }

    function setRecipient(uint256 id) external {
        emit RecipientSet(id);
    }

    function deposit(uint256 amount) external {
        emit Deposit(msg.sender, amount);
    }
}
